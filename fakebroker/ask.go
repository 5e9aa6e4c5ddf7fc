package fakebroker

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/hash"
)

// The methods of a Cluster find the broker that they are about here:
//
//	any       what every broker can answer: asks the active controller's, and the next one if that changes
//	each      what is about all of them
//	atLeader  a partition, a group, a transaction: asks the leader, and the next one if that changes
//	race      waits for something that may happen at any of them
//
// A cluster of one broker has nothing to find.

// news wakes those who wait for a change: new metadata at a broker, another controller, a broker that starts or stops.
type news struct {
	mu      sync.Mutex
	changed chan struct{} // closed by tell; nil while nobody waits
}

func (n *news) tell() {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.changed != nil {
		close(n.changed)
		n.changed = nil
	}
}

func (n *news) next() <-chan struct{} {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.changed == nil {
		n.changed = make(chan struct{})
	}
	return n.changed
}

// await returns when check says so. It looks again after each change, as long as a broker runs.
func (k *Cluster) await(ctx context.Context, check func() bool) error {
	if err := begun(ctx); err != nil {
		return err
	}
	if !k.settings.several() { // which has no news of its own
		return k.brokers[0].with(ctx, func(ctx context.Context, s *server.Broker) error { return s.AwaitMetadata(ctx, check) })
	}
	for {
		next := k.news.next()
		if check() {
			return nil
		}
		if _, err := k.running(); err != nil {
			return err
		}
		select {
		case <-next:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// running returns a broker that runs, the active controller's if there is one; else an error that matches ErrStopped.
func (k *Cluster) running() (*broker, error) {
	if b := k.runningBroker(k.Controller()); b != nil {
		return b, nil
	}
	var stopped error
	for _, b := range k.brokers {
		_, err := b.running()
		if err == nil {
			return b, nil
		}
		stopped = err
	}
	return nil, stopped
}

// runningBroker returns a broker by its id; nil if it does not run.
func (k *Cluster) runningBroker(id int32) *broker {
	for _, b := range k.brokers {
		if _, err := b.running(); b.id == id && err == nil {
			return b
		}
	}
	return nil
}

// newest returns the newest metadata that a running broker knows.
func (k *Cluster) newest() *image.Image {
	newest := image.Empty()
	for _, b := range k.brokers {
		if s, err := b.running(); err == nil {
			now, _ := s.Image().Offset()
			if before, _ := newest.Offset(); now > before {
				newest = s.Image()
			}
		}
	}
	return newest
}

// agree waits until all brokers know what one of them knows now. Until then a fork would send clients to the ports of its original.
func (k *Cluster) agree(ctx context.Context) error {
	if !k.settings.several() {
		return nil
	}
	want := offsetOf(k.newest())
	return k.await(ctx, func() bool {
		all := true
		k.each(nil, func(s *server.Broker) { all = all && offsetOf(s.Image()) >= want })
		return all
	})
}

// any runs f at a broker. That one may be paused or split off, so f runs again where a new controller is elected.
func (k *Cluster) any(ctx context.Context, f func(ctx context.Context, s *server.Broker) error) error {
	return k.atLeader(ctx, func() *broker { b, _ := k.running(); return b }, f)
}

// all runs f at each running broker but the named ones, one after the other.
func (k *Cluster) all(ctx context.Context, f func(ctx context.Context, s *server.Broker) error, but ...int32) error {
	if err := begun(ctx); err != nil {
		return err
	}
	if _, err := k.running(); err != nil {
		return err
	}
	for _, b := range k.brokers {
		if slices.Contains(but, b.id) {
			continue
		}
		if err := b.with(ctx, f); err != nil && (len(k.brokers) == 1 || !errors.Is(err, ErrStopped)) {
			return err
		}
	}
	return nil
}

// each runs f for the running brokers among the named ones, or for all.
func (k *Cluster) each(ids []int32, f func(s *server.Broker)) {
	all, _ := k.named(ids)
	for _, b := range all {
		if s, err := b.running(); err == nil {
			f(s)
		}
	}
}

// fromDisk returns what f returns, or the cause of ctx. f uses a disk, which may hang or be paused: then f goes on alone.
func fromDisk[T any](ctx context.Context, f func() (T, error)) (none T, err error) {
	var result T
	done := make(chan error, 1)
	go func() { // ends with the trouble of the disk, or with the broker
		var err error
		result, err = f()
		done <- err
	}()
	select {
	case err = <-done:
		return result, err
	case <-ctx.Done():
		return none, context.Cause(ctx)
	}
}

// errMoved ends what runs at a broker that has lost the lead.
var errMoved = errors.New("another broker leads now")

// atLeader runs f at the broker that leader names. If another one takes over meanwhile, f runs there again.
func (k *Cluster) atLeader(ctx context.Context, leader func() *broker, f func(ctx context.Context, s *server.Broker) error) error {
	if !k.settings.several() {
		return k.brokers[0].with(ctx, f)
	}
	for {
		var b *broker
		if err := k.await(ctx, func() bool { b = leader(); return b != nil }); err != nil {
			return err
		}
		there, cancel := context.WithCancelCause(ctx)
		var watch sync.WaitGroup
		watch.Go(func() { // ends with f
			if k.await(there, func() bool { return leader() != b }) == nil {
				cancel(errMoved)
			}
		})
		err := b.with(there, f)
		moved := errors.Is(context.Cause(there), errMoved)
		cancel(nil)
		watch.Wait()
		switch {
		case err == nil, ctx.Err() != nil:
			return err
		case moved, errors.Is(err, ErrStopped):
		case errors.Is(err, errcode.NotCoordinator), errors.Is(err, errcode.NotLeaderOrFollower):
			// It has heard of the change later, or earlier, than others; or its disk is full. No news may follow.
			if err := sleep(ctx, 10*time.Millisecond); err != nil {
				return err
			}
		default:
			return err
		}
	}
}

// atPartition runs f at the leader of a partition.
func (k *Cluster) atPartition(ctx context.Context, topic string, partition int32, f func(ctx context.Context, s *server.Broker) error) error {
	return k.atLeader(ctx, func() *broker { return k.leaderOf(topic, partition) }, f)
}

// The topics where coordinators keep their state.
const (
	groupsTopic       = "__consumer_offsets"
	transactionsTopic = "__transaction_state"
)

// atCoordinator runs f at the coordinator of a group or a transactional id. Until there is one, any broker knows that.
func (k *Cluster) atCoordinator(ctx context.Context, topic, key string, f func(ctx context.Context, s *server.Broker) error) error {
	return k.atLeader(ctx, func() *broker {
		t := k.newest().Topic(topic)
		if t == nil {
			b, _ := k.running()
			return b
		}
		return k.leaderOf(topic, hash.CoordinatorPartition(key, int32(len(t.Partitions))))
	}, f)
}

// race runs f at all running brokers, until the first one returns, and again when a broker starts or stops.
func (k *Cluster) race(ctx context.Context, f func(ctx context.Context, s *server.Broker) error) error {
	if !k.settings.several() {
		return k.brokers[0].with(ctx, f)
	}
	if _, err := k.running(); err != nil {
		return err
	}
	there, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	runners := k.runners()
	results := make(chan error, len(runners)+1)
	var work sync.WaitGroup
	defer work.Wait()
	defer cancel(nil)
	for _, b := range runners {
		work.Go(func() { results <- b.with(there, f) }) // ends with the race
	}
	work.Go(func() { results <- k.await(there, func() bool { return len(k.runners()) != len(runners) }) }) // likewise
	for range len(runners) + 1 {
		if err := <-results; !errors.Is(err, ErrStopped) {
			return err
		}
	}
	return fmt.Errorf("%w", ErrStopped)
}

func (k *Cluster) runners() (all []*broker) {
	for _, b := range k.brokers {
		if _, err := b.running(); err == nil {
			all = append(all, b)
		}
	}
	return all
}
