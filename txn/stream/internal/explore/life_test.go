//go:build explore

package explore

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn/stream"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// life is a scenario on its cluster.
type life struct {
	*scenario
	t        *testing.T
	cluster  *fakebroker.Cluster
	client   *client.Client
	admin    *admin.Admin
	producer *producer.Producer
	log      wiretest.Log

	written int              // inputs
	grown   map[string]int32 // the partitions of the inputs that have more than the others
	running []*process
}

func newLife(t *testing.T, s *scenario) *life {
	options := []fakebroker.Option{fakebroker.Properties(map[string]string{"offsets.topic.num.partitions": "1",
		"transaction.state.log.num.partitions": "1"})}
	for _, topic := range []string{"a", "b", "t", "out", "aside", "dead", "source"} {
		options = append(options, fakebroker.Topic(topic, int(s.partitions)))
	}
	l := &life{scenario: s, t: t, grown: map[string]int32{}, cluster: fakebroker.Start(t, options...)}
	var err error
	l.client, err = client.New(client.Cluster(l.cluster), client.Logger(nil))
	require.NoError(t, err)
	t.Cleanup(func() { _ = l.client.Close() })
	l.admin = admin.New(l.client)
	l.producer, err = producer.New(l.client, producer.Linger(0), producer.MaxRequestSize(8<<20),
		producer.Compression(producer.Snappy))
	require.NoError(t, err)
	return l
}

// pass lets time pass, and writes each input at its time.
func (l *life) pass(d time.Duration) {
	until := time.Now().Add(d)
	for ; l.written < len(l.inputs) && !l.inputs[l.written].at.After(until); l.written++ {
		in := l.inputs[l.written]
		time.Sleep(time.Until(in.at))
		_, err := l.producer.Send(l.t.Context(), l.record(in, max(l.partitions, l.grown[in.topic])))
		require.NoError(l.t, err)
	}
	time.Sleep(time.Until(until))
}

// idle lets time pass without inputs. The remaining ones happen that much later.
func (l *life) idle(d time.Duration) {
	l.postpone(d)
	time.Sleep(d)
}

func (l *life) postpone(d time.Duration) {
	for _, in := range l.inputs[l.written:] {
		in.at, in.time = in.at.Add(d), in.time+d.Milliseconds()
	}
}

// idleUntilCaughtUp is idle until the application has committed all inputs so far.
func (l *life) idleUntilCaughtUp() {
	for began := time.Now(); ; {
		l.idle(3 * time.Second)
		lags, err := l.admin.Lag(l.t.Context(), "app")
		require.NoError(l.t, err)
		behind := func(p admin.PartitionLag) bool { return p.End > max(p.Committed, 0) }
		if !slices.ContainsFunc(lags[0].Partitions, behind) {
			return
		}
		require.Less(l.t, time.Since(began), catchUp, "the application stays behind: %v", lags[0].Partitions)
	}
}

// process is an instance of the program, with a client of its own.
type process struct {
	app    *stream.App
	client *client.Client
	cancel context.CancelFunc
	ended  chan struct{}
	err    error // valid after ended

	mu    sync.Mutex
	dead  bool
	conns []net.Conn
}

// launch starts one more instance of the current version.
func (l *life) launch() { l.start(l.build(l.version).app) }

func (l *life) start(app *stream.App) {
	ctx, cancel := context.WithCancel(l.t.Context())
	p := &process{app: app, cancel: cancel, ended: make(chan struct{})}
	dial := func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := l.cluster.DialContext(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		p.mu.Lock()
		defer p.mu.Unlock()
		if p.dead {
			return nil, errors.Join(errors.New("the process is dead"), conn.Close())
		}
		p.conns = append(p.conns, conn)
		return conn, nil
	}
	var err error
	p.client, err = client.New(client.Seeds(l.cluster.Addrs()...), client.Dialer(dial),
		client.Logger(l.log.Logger(slog.LevelInfo)))
	require.NoError(l.t, err)
	go func() { // ends with the test
		defer close(p.ended)
		defer p.client.Close()
		p.err = app.Run(ctx, p.client)
	}()
	l.t.Cleanup(func() { <-p.ended })
	l.running = append(l.running, p)
}

func (p *process) stop() { p.cancel() }

// failure returns the error with which Run has ended by itself, or nil.
func (p *process) failure() error {
	select {
	case <-p.ended:
		return p.err
	default:
		return nil
	}
}

// stop ends all instances cleanly. Inputs are written meanwhile.
func (l *life) stop() {
	l.refused()
	for _, p := range l.running {
		p.stop()
		for p.failure() == nil {
			l.pass(10 * time.Millisecond)
		}
	}
	l.running = nil
}

func (l *life) restart() {
	l.stop()
	l.launch()
}

// kill cuts all instances off.
func (l *life) kill() {
	l.refused()
	for _, p := range l.running {
		p.mu.Lock()
		p.dead = true
		conns := p.conns
		p.mu.Unlock()
		for _, conn := range conns {
			_ = conn.Close()
		}
		p.cancel()
	}
	l.running = nil
}

// read returns the committed records of a topic.
func (l *life) read(topic string) (all []consumer.Record) {
	c, err := consumer.New(l.client, consumer.Topics(topic), consumer.From(consumer.Earliest), consumer.UntilEnd(),
		consumer.Isolation(consumer.ReadCommitted), consumer.MaxWait(10*time.Millisecond))
	require.NoError(l.t, err)
	defer c.Close()
	for r, err := range c.Records(l.t.Context()) {
		require.NoError(l.t, err)
		all = append(all, r)
	}
	return all
}
