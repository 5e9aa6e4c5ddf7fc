package fakebroker

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/node"
	"github.com/ottla-kafka/ottla/fakebroker/internal/wait"
)

// Stop shuts down the named brokers, or all, as SIGTERM does. Other brokers take over their partitions, connections
// close, and all data is written to disk. Addresses and data remain, also in memory, and Restart starts the brokers
// again. Stop does nothing to stopped brokers. If ctx ends first, the shutdown continues, and the next Stop, Restart or
// Close waits for it.
func (k *Cluster) Stop(ctx context.Context, brokers ...int32) error {
	return k.exclusive(ctx, brokers, func(all []*broker) error { return k.stop(ctx, all, ErrStopped) })
}

// Restart starts the named brokers, or all, with the same addresses and data. Those that run are stopped first, all at the same time.
// Fault rules remain.
func (k *Cluster) Restart(ctx context.Context, brokers ...int32) error {
	return k.exclusive(ctx, brokers, func(all []*broker) error {
		for _, b := range all {
			if b.closed {
				return errors.New("fakebroker: the cluster is closed and cannot restart: use Stop instead of Close before Restart")
			}
		}
		if err := k.stop(ctx, all, ErrStopped); slices.ContainsFunc(all, func(b *broker) bool { return b.ending != nil }) {
			return err
		}
		if err := k.start(ctx, all); err != nil { // even if the shutdown could not write everything
			return fmt.Errorf("fakebroker: %w", err)
		}
		return nil
	})
}

// exclusive calls f while it holds the life locks of these brokers.
func (k *Cluster) exclusive(ctx context.Context, brokers []int32, f func([]*broker) error) error {
	if err := k.checkBubble(); err != nil {
		return err
	}
	return k.holding(ctx, brokers, f)
}

// holding is exclusive for an f that may also run on the other side of a testing/synctest bubble.
func (k *Cluster) holding(ctx context.Context, brokers []int32, f func([]*broker) error) error {
	if err := checkContext(ctx); err != nil {
		return err
	}
	all, err := k.named(brokers)
	if err != nil {
		return err
	}
	release, err := hold(ctx, all)
	if err != nil {
		return err
	}
	defer release()
	return f(all)
}

// named returns the brokers with these ids, in their order; without ids, all of them.
func (k *Cluster) named(ids []int32) (all []*broker, err error) {
	if len(ids) == 0 {
		return k.brokers, nil
	}
	if err := k.checkIDs(ids); err != nil {
		return nil, fmt.Errorf("fakebroker: %w", err)
	}
	for _, b := range k.brokers {
		if slices.Contains(ids, b.id) {
			all = append(all, b)
		}
	}
	return all, nil
}

// checkIDs returns an error if an id belongs to no broker.
func (k *Cluster) checkIDs(ids []int32) error {
	for _, id := range ids {
		if first, last := k.brokers[0].id, k.brokers[len(k.brokers)-1].id; id < first || id > last {
			return fmt.Errorf("there is no broker %d: the brokers are %d to %d", id, first, last)
		}
	}
	return nil
}

// mustHave panics if an id belongs to no broker. A fault for such an id would do nothing, and the test would pass by
// accident.
func (k *Cluster) mustHave(method string, ids ...int32) {
	if err := k.checkIDs(ids); err != nil {
		panic(fmt.Sprintf("fakebroker: %s: %v", method, err))
	}
}

// hold takes the life locks of the brokers, always in the same order. If it need not wait, it succeeds even if ctx has
// ended.
func hold(ctx context.Context, all []*broker) (release func(), err error) {
	held := 0
	release = func() {
		for _, b := range all[:held] {
			<-b.life
		}
	}
	for _, b := range all {
		select {
		case b.life <- struct{}{}:
			held++
			continue
		default:
		}
		select {
		case b.life <- struct{}{}:
			held++
		case <-ctx.Done():
			release()
			return nil, fmt.Errorf("fakebroker: another Stop, Kill, Restart or Close is still running: %w", context.Cause(ctx))
		}
	}
	return release, nil
}

// stop shuts brokers down and waits until they have closed or ctx ends. The caller must hold their life locks.
func (k *Cluster) stop(ctx context.Context, all []*broker, why error) error {
	lost := k.settings.several() && !k.quorate(nil)
	var nodes []*node.Node
	var endings []*ending
	for _, b := range all {
		b.wake()
		if n := endNode(b, why); n != nil {
			b.ending = &ending{node: n, over: make(chan struct{})}
			nodes, endings = append(nodes, n), append(endings, b.ending)
		}
	}
	if len(nodes) > 0 {
		done := k.settings.several() && !k.quorate(nil)
		k.changes.Notify()
		go func() { // ends with the nodes
			for i, err := range node.CloseTogether(nodes, done, lost) {
				endings[i].err = err
				close(endings[i].over)
			}
		}()
	}
	var errs []error
	for _, b := range all {
		if b.ending == nil {
			continue
		}
		select {
		case <-b.ending.over:
		case <-ctx.Done():
			select {
			case <-b.ending.over: // at the same moment
			default:
				return fmt.Errorf("fakebroker: the broker is still closing its logs: %w", context.Cause(ctx))
			}
		}
		if !b.killed.Load() {
			errs = append(errs, b.named(b.ending.err))
		}
		b.ending = nil
	}
	return errors.Join(errs...)
}

// endNode takes the node out of use, and returns it; nil if the broker is stopped.
func endNode(b *broker, why error) *node.Node {
	b.mu.Lock()
	defer b.mu.Unlock()
	n := reveal[node.Node](b.node)
	b.node = nil
	if n != nil {
		b.ended = why
		b.down(why)
		setMetadata(b, nil)
		halted, _ := why.(haltError)
		b.k.journal.add(Event{Kind: BrokerEnded, Broker: b.id, Err: halted.why})
	}
	return n
}

// endSession notifies the active controller that the broker's previous process has ended. Otherwise a new process could
// register only after the old session had timed out.
func (b *broker) endSession() {
	if !b.k.settings.several() {
		return
	}
	for _, c := range b.k.brokers {
		if d := metadataOf(c); d != nil {
			d.EndSession(b.id)
		}
	}
}

// quorate reports whether a majority of the controllers runs, counting those in starting.
func (k *Cluster) quorate(starting []*broker) bool {
	n, most := 0, k.settings.controllers()
	for _, b := range k.brokers[:most] {
		if _, err := serverOf(b); err == nil || slices.Contains(starting, b) {
			n++
		}
	}
	return n > most/2
}

// start starts stopped brokers concurrently. After an error none of them runs. The caller must hold their life locks.
func (k *Cluster) start(ctx context.Context, all []*broker) error {
	if most := k.settings.controllers(); !k.quorate(all) && !node.AwaitsMajority(ctx) {
		return fmt.Errorf("too few controllers would run: at least %d of the brokers 1 to %d have to start, "+
			"or run already: start them with one call of Restart", most/2+1, most)
	}
	return k.launch(ctx, all)
}

// startGrace is how long Close lets a start go on. Longer ones may wait for a controller that never responds.
const startGrace = 2 * time.Second

var errClusterClosed = fmt.Errorf("%w: the cluster is closed", ErrStopped)

// launch is start without the check for a quorum.
func (k *Cluster) launch(ctx context.Context, all []*broker) error {
	open := make([]*bindings, len(all))
	for i, b := range all { // open all listeners before any broker dials
		var err error
		open[i], err = b.bind()
		if err != nil {
			for _, o := range open[:i] {
				o.close()
			}
			return err
		}
	}
	for _, b := range all {
		b.endSession()
	}
	starting, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(k.closing, func() { // ends with the start
		if wait.Sleep(starting, startGrace) == nil {
			cancel(errClusterClosed)
		}
	})()
	if len(all) == 1 {
		return all[0].start(starting, open[0])
	}
	errs := make(chan error, len(all))
	for i, b := range all {
		go func() { errs <- b.start(starting, open[i]) }() // ends with the start
	}
	var first error
	for range all {
		if err := <-errs; err != nil && first == nil {
			first = err
			cancel(err) // the others may wait for this one
		}
	}
	if first == nil {
		return nil
	}
	if err := k.stop(ctx, all, ErrStopped); ctx.Err() == nil { // else they continue to stop, as after Stop
		return errors.Join(first, err)
	}
	return first
}

// stopStallTimeout is how long Close waits for the next step of a shutdown.
const stopStallTimeout = 30 * time.Second

func (k *Cluster) noteProgress() { k.progress.Add(1) }

// whileProgressing returns a context that ends when a whole stopStallTimeout passes without a shutdown step.
func (k *Cluster) whileProgressing() (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(context.Background())
	var look func(seen int64)
	var timer atomic.Pointer[time.Timer]
	look = func(seen int64) {
		timer.Store(time.AfterFunc(stopStallTimeout, func() {
			if steps := k.progress.Load(); steps != seen && ctx.Err() == nil {
				look(steps)
				return
			}
			cancel(fmt.Errorf("no progress for %s: %w", stopStallTimeout, context.DeadlineExceeded))
		}))
	}
	look(k.progress.Load())
	return ctx, func() {
		cancel(nil)
		timer.Load().Stop()
	}
}
