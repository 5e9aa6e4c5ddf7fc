package streams

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/txn/stream"
)

// instance is one process of the application.
type instance struct {
	app        *stream.App
	cancel     context.CancelFunc // of Run
	disconnect context.CancelFunc // closes its connections, and refuses new ones
	done       chan struct{}
	failure    error // with which Run has ended by itself; read it after done
}

// start starts the instance with this number, with the current options.
func (r *run) start(number int) *instance {
	slog.Info("an instance starts", "instance", number, "options", r.options)
	list, _ := r.options.list(number)
	app := stream.New(appName, list...)
	r.graph.build(app).values.To(outputTopic)

	connected, disconnect := context.WithCancel(context.Background())
	dial := func(ctx context.Context, network, addr string) (net.Conn, error) {
		if connected.Err() != nil {
			return nil, errors.New("the process was killed")
		}
		conn, err := r.cluster.DialContext(ctx, network, addr)
		if err == nil {
			context.AfterFunc(connected, func() { _ = conn.Close() })
		}
		return conn, err
	}
	log := slog.Default().With("instance", number)
	cl := must(client.New(client.Seeds(r.cluster.Addrs()...), client.ClientID(appName), client.Dialer(dial),
		client.Logger(log)))

	ctx, cancel := context.WithCancel(context.Background())
	in := &instance{app: app, cancel: cancel, disconnect: disconnect, done: make(chan struct{})}
	go func() { // ends with Run
		defer close(in.done)
		defer cl.Close()
		defer cancel()
		err := app.Run(ctx, cl)
		if ctx.Err() == nil {
			log.Error("Run has ended", "error", err)
			in.failure = err
		}
	}()
	if r.probeEvery > 0 {
		go r.probe(ctx, cl)
	}
	return in
}

// probe is a readiness probe, until ctx ends.
func (r *run) probe(ctx context.Context, cl *client.Client) {
	for {
		time.Sleep(r.probeEvery)
		limited, cancel := context.WithTimeout(ctx, time.Second)
		health := cl.Health(limited)
		cancel()
		if ctx.Err() != nil {
			return
		}
		r.probes.Add(1)
		if !health.OK {
			slog.Info("a probe fails", "error", health.Err, "problems", health.Problems)
			r.failedProbes.Add(1)
		}
	}
}

// failed returns the error with which Run has ended by itself, or nil.
func (in *instance) failed() error {
	select {
	case <-in.done:
		return in.failure
	default:
		return nil
	}
}

// isBehind reports whether a task has records or state to read.
func (in *instance) isBehind() bool {
	return slices.ContainsFunc(in.app.Status(), func(s stream.Status) bool { return s.Lag+s.Restoring > 0 })
}

func (in *instance) kill() {
	slog.Info("an instance is killed")
	in.disconnect()
	time.Sleep(time.Millisecond) // so that Run cannot leave the group on a connection that is still open
	in.cancel()
}

func (r *run) stop(in *instance) {
	slog.Info("an instance is stopped")
	began := now()
	in.cancel()
	<-in.done
	if r.options.static { // the member stays in the group, and keeps its tasks
		r.expectDelay(sessionTimeout)
	}
	r.outcome.Raise(longestStop, (now() - began).Seconds())
}

func (r *run) startAll() {
	for i := range r.instances {
		if i > 0 {
			time.Sleep(r.stagger)
		}
		r.instances[i] = r.start(i)
	}
}

func (r *run) stopAll() {
	for _, in := range r.instances {
		in.cancel()
	}
	for _, in := range r.instances {
		r.stop(in)
	}
}
