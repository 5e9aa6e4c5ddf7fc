package server

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/ottla-kafka/ottla/fakebroker/internal/channel"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// departure is how a broker leaves the cluster, once. It is no sync.Once: leaving takes seconds, and nobody waits that long for a mutex.
type departure struct {
	begun   atomic.Bool
	over    chan struct{}
	err     error           // set before over is closed
	asking  context.Context // ends by abandon
	abandon context.CancelFunc
}

func (d *departure) init() {
	d.over = make(chan struct{})
	d.asking, d.abandon = context.WithCancel(context.Background())
}

// Leave takes the broker out of the cluster: the log then says that it stopped on purpose, which the next start builds on. Close does
// the same first; more calls wait for the first one. Whoever stops several nodes has all of them leave before the first one is closed.
func (b *Broker) Leave() error {
	d := &b.departure
	if d.begun.CompareAndSwap(false, true) {
		d.err = b.leave(d.asking)
		close(d.over)
	}
	<-d.over
	return d.err
}

// Abandon is Leave without asking a controller: there is none, or the broker is killed. It ends a Leave that waits for one.
func (b *Broker) Abandon() {
	b.departure.abandon()
	_ = b.Leave() // Close returns the error
}

func (b *Broker) leave(asking context.Context) error {
	epoch := b.epoch.Load()
	if epoch == 0 { // it has never been a part of it
		return nil
	}
	ctx := asking
	if b.member.Alone {
		b.leaving.Store(true) // there is nothing to follow any more
	} else {
		b.pulse.stop()
		<-b.pulse.done
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, 2*b.millis("broker.session.timeout.ms")) // another one may have to be taken for dead first
		defer cancel()
	}
	for round := 1; asking.Err() == nil; round++ {
		read, beat := b.driver.Read(), b.heartbeat(epoch)
		beat.WantShutDown = true
		resp, err := b.Propose(ctx, beat)
		if asking.Err() != nil || errors.Is(err, channel.ErrClosed) { // or the node knows that no controller is left
			return nil
		}
		if ctx.Err() != nil {
			b.log.Warn("no controller has let this broker go: others take over when they miss its heartbeats (broker.session.timeout.ms)")
			return nil
		}
		if err != nil {
			return fmt.Errorf("leave the cluster: %w", err)
		}
		answer := resp.(*message.BrokerHeartbeatResponse)
		if code := errcode.Code(answer.ErrorCode); !b.passes(code) && (answer.ShouldShutDown || code != errcode.None) {
			return code.Err()
		}
		if b.member.Alone {
			if round == 1 {
				continue // it has led something until now
			}
			return nil // the metadata knows of other brokers, and there are none
		}
		_ = b.pauseForNews(ctx, read) // others have to take over first
	}
	return nil
}
