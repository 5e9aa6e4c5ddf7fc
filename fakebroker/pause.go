package fakebroker

import (
	"context"
	"fmt"
	"slices"

	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
)

// Pause freezes the named brokers, or all, like SIGSTOP or a long garbage collection. Connections stay open, but there
// are no responses and no disk writes. After broker.session.timeout.ms other brokers take over, which the paused broker
// does not know when it resumes. Its clock keeps running. Pause does nothing to brokers that are stopped or paused.
func (k *Cluster) Pause(ctx context.Context, brokers ...int32) error {
	return k.exclusive(ctx, brokers, func(all []*broker) error {
		for _, b := range all {
			s, err := serverOf(b)
			if err != nil || b.asleep != nil {
				continue
			}
			k.net.pause(b.id, true)
			asleep, stands := make(chan struct{}), make(chan struct{})
			b.asleep = asleep
			go func(p *vfs.Process) { // ends at wake
				for log := range s.Storage().Logs() {
					log.LogEndOffset() // opening may write, so do it now: tests read logs during the pause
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

// Resume ends the Pause of the named brokers, or of all. What was sent to them arrives now.
func (k *Cluster) Resume(ctx context.Context, brokers ...int32) error {
	return k.exclusive(ctx, brokers, func(all []*broker) error {
		for _, b := range all {
			b.wake()
		}
		return nil
	})
}

// wake ends a Pause. The caller must hold b.life.
func (b *broker) wake() {
	if b.asleep != nil {
		b.wakeDisk()
		b.k.net.pause(b.id, false)
	}
}

// wakeDisk unblocks the disk of a paused broker, but not its network.
func (b *broker) wakeDisk() {
	if b.asleep != nil {
		close(b.asleep)
		b.asleep = nil
	}
}

// pause cuts a broker off from the network, or reconnects it.
func (n *Net) pause(broker int32, yes bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.paused = slices.DeleteFunc(n.paused, func(id int32) bool { return id == broker })
	if yes {
		n.paused = append(n.paused, broker)
	}
	n.set()
}
