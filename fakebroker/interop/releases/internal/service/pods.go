package service

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker/interop/releases/internal/draw"
)

// pod keeps one process of the service running.
type pod struct {
	*fixture
	version
	n      int
	signal context.CancelFunc
	done   chan struct{}

	consumer atomic.Pointer[consumer.Consumer] // of the running process, for the liveness probe
}

func (p *pod) name() string { return fmt.Sprint("pod", p.n) }

func (f *fixture) startPod(n int, v version) *pod {
	ctx, signal := context.WithCancel(context.Background())
	p := &pod{fixture: f, version: v, n: n, signal: signal, done: make(chan struct{})}
	go func() {
		defer close(p.done)
		p.keepRunning(ctx)
	}()
	return p
}

func (p *pod) stop() { stopAll([]*pod{p}) }

func stopAll(pods []*pod) {
	for _, p := range pods {
		p.signal()
	}
	for _, p := range pods {
		<-p.done
	}
}

// keepRunning starts the process again after each error, as Kubernetes does.
func (p *pod) keepRunning(ctx context.Context) {
	for {
		err := p.process(ctx)
		if err == nil || ctx.Err() != nil {
			return
		}
		slog.Info("the process has ended", "pod", p.n, "err", err)

		bad, ok := errors.AsType[*consumer.RecordError](err)
		if ok && p.noDeadLetters && p.itemOf(bad.Record.Headers).poison {
			draw.Say("The operator skips each record that ends Run, by its offset.")
			p.order(p.now()+5*time.Second, "skips a record", func() { p.skip(bad.Record) })
			return
		}
		p.update(func() {
			p.out.Add(exits, 1)
			p.out.Error = err.Error()
		})
		if sleep(ctx, 20*time.Second) != nil {
			return
		}
	}
}

// process is the service's main function. ctx ends with the signal to stop.
func (p *pod) process(ctx context.Context) error {
	opts := append(p.clientOptions(), client.Seeds(bootstrap), client.Dialer(p.dial), client.ClientID(service),
		client.Logger(slog.Default().With("pod", p.n)))
	cl, err := client.New(opts...)
	if err != nil {
		return err
	}

	signalled := make(chan time.Time, 1)
	defer context.AfterFunc(ctx, func() { signalled <- time.Now() })()
	probing, stopProbing := context.WithCancel(ctx)
	if draw.Chance("probes", 0.6) {
		go p.probe(probing, cl)
	}

	switch {
	case p.is("Do"):
		err = p.transact(ctx, cl)
	case p.produces():
		err = p.produce(ctx, cl)
	case p.is("Table"):
		err = p.keepTable(ctx, cl)
	default:
		err = p.consume(ctx, cl)
	}
	stopProbing()

	closeErr := cl.Close()
	var stopping time.Duration
	if ctx.Err() != nil {
		stopping = time.Since(<-signalled)
	}
	p.update(func() {
		p.out.Raise(stopSeconds, stopping.Seconds())
		if closeErr != nil {
			p.out.Add(closeErrors, 1)
			p.out.Error = closeErr.Error()
		}
	})
	return err
}
