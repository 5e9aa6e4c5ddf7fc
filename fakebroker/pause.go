package fakebroker

import (
	"context"
	"fmt"
	"slices"

	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
)

// Pause stops the named brokers, or all, where they are, as SIGSTOP does, or a long garbage collection. Connections stay open, and nobody gets
// an answer. Writes to the disk wait, too. After broker.session.timeout.ms others take over, and the paused broker does not know it when
// Resume wakes it. The clocks of a paused broker go on. Pause does nothing for brokers that are stopped or paused.
func (k *Cluster) Pause(ctx context.Context, brokers ...int32) error {
	return k.exclusive(ctx, brokers, func(all []*broker) error {
		for _, b := range all {
			s, err := b.running()
			if err != nil || b.asleep != nil {
				continue
			}
			k.net.pause(b.id, true)
			asleep, stands := make(chan struct{}), make(chan struct{})
			b.asleep = asleep
			go func(p *vfs.Process) { // ends by wake
				for log := range s.Storage().Logs() {
					log.LogEndOffset() // opens it, which may write: later a test could not look at it
				}
				p.Pause(func() { close(stands); <-asleep })
			}(b.process)
			select {
			case <-stands:
			case <-ctx.Done():
				b.wake()
				return fmt.Errorf("fakebroker: broker %d still writes to its disk: %w", b.id, context.Cause(ctx))
			}
		}
		return nil
	})
}

// Resume lets the named brokers, or all, go on after a Pause. What was sent to them arrives now.
func (k *Cluster) Resume(ctx context.Context, brokers ...int32) error {
	return k.exclusive(ctx, brokers, func(all []*broker) error {
		for _, b := range all {
			b.wake()
		}
		return nil
	})
}

// wake ends a Pause. The life slot is held.
func (b *broker) wake() {
	if b.asleep != nil {
		b.wakeDisk()
		b.k.net.pause(b.id, false)
	}
}

// wakeDisk is the first half of wake.
func (b *broker) wakeDisk() {
	if b.asleep != nil {
		close(b.asleep)
		b.asleep = nil
	}
}

// pause makes a broker deaf and dumb, or ends that.
func (n *Net) pause(broker int32, yes bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.paused = slices.DeleteFunc(n.paused, func(id int32) bool { return id == broker }); yes {
		n.paused = append(n.paused, broker)
	}
	n.set()
}
