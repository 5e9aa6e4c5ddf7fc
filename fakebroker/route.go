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
	"github.com/ottla-kafka/ottla/fakebroker/internal/wait"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/hash"
)

// This file routes the methods of a Cluster to the right broker:
//
//	atAny     runs at the active controller's broker, and again at the next one if that changes
//	atAll     runs at every running broker; so does each
//	atLeader  runs at the leader of a partition, group or transaction, and again if the leader changes
//	race      waits for something that may happen at any broker
//
// With a single broker, all of them call it directly.

// await blocks until check returns true. It calls check after each change, and fails when no broker is running.
func (k *Cluster) await(ctx context.Context, check func() bool) error {
	if err := k.checkCall(ctx); err != nil {
		return err
	}
	if !k.settings.several() { // a single broker does not use k.changes
		return atBroker(ctx, k.brokers[0], func(ctx context.Context, s *server.Broker) error { return s.AwaitMetadata(ctx, check) })
	}
	for {
		next := k.changes.Next()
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

// running returns a running broker, preferably the active controller's. Without one, the error matches ErrStopped.
func (k *Cluster) running() (*broker, error) {
	if b := k.runningBroker(k.Controller()); b != nil {
		return b, nil
	}
	var stopped error
	for _, b := range k.brokers {
		_, err := serverOf(b)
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
		if _, err := serverOf(b); b.id == id && err == nil {
			return b
		}
	}
	return nil
}

// newestImage returns the newest metadata that a running broker knows.
func newestImage(k *Cluster) *image.Image {
	newest := image.Empty()
	eachServer(k, nil, func(s *server.Broker) {
		if img := s.Image(); offsetOf(img) > offsetOf(newest) {
			newest = img
		}
	})
	return newest
}

// awaitMetadataSync waits until all running brokers have the newest metadata that any of them has now. Before that, a
// fork would send clients to the ports of its original.
func (k *Cluster) awaitMetadataSync(ctx context.Context) error {
	if !k.settings.several() {
		return nil
	}
	want := offsetOf(newestImage(k))
	return k.await(ctx, func() bool {
		all := true
		eachServer(k, nil, func(s *server.Broker) { all = all && offsetOf(s.Image()) >= want })
		return all
	})
}

// awaitPartitions waits until no partition is pending, and all running brokers know that.
func awaitPartitions(ctx context.Context, k *Cluster, pending func(*image.Partition) bool) error {
	err := k.await(ctx, func() bool { return !slices.ContainsFunc(allPartitions(newestImage(k)), pending) })
	if err != nil {
		return err
	}
	return k.awaitMetadataSync(ctx)
}

// serverCall is work to do at the server of a running broker.
type serverCall func(ctx context.Context, s *server.Broker) error

// atAny runs f at one running broker. That broker may be paused or partitioned, so f runs again at a newly elected
// controller.
func atAny(ctx context.Context, k *Cluster, f serverCall) error {
	return atLeader(ctx, k, func() *broker { b, _ := k.running(); return b }, f)
}

// atAll runs f at each running broker in turn, except those in but.
func atAll(ctx context.Context, k *Cluster, f serverCall, but ...int32) error {
	if err := k.checkCall(ctx); err != nil {
		return err
	}
	if _, err := k.running(); err != nil {
		return err
	}
	for _, b := range k.brokers {
		if slices.Contains(but, b.id) {
			continue
		}
		if err := atBroker(ctx, b, f); err != nil && (len(k.brokers) == 1 || !errors.Is(err, ErrStopped)) {
			return err
		}
	}
	return nil
}

// eachServer runs f for the running brokers among the named ones, or for all.
func eachServer(k *Cluster, ids []int32, f func(s *server.Broker)) {
	all, _ := k.named(ids)
	for _, b := range all {
		if s, err := serverOf(b); err == nil {
			f(s)
		}
	}
}

// fromDisk runs f, which may block on a hung or paused disk. If ctx ends first, it returns the cause and leaves f
// running.
func fromDisk[T any](ctx context.Context, f func() (T, error)) (none T, err error) {
	var result T
	done := make(chan error, 1)
	go func() { // ends when the disk recovers or the broker stops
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

// errMoved cancels a call at a broker that has lost the leadership.
var errMoved = errors.New("another broker leads now")

// atLeader runs f at the broker that leader returns. If the leader changes meanwhile, it cancels f and runs it at the
// new one.
func atLeader(ctx context.Context, k *Cluster, leader func() *broker, f serverCall) error {
	if !k.settings.several() {
		return atBroker(ctx, k.brokers[0], f)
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
		err := atBroker(there, b, f)
		moved := errors.Is(context.Cause(there), errMoved)
		cancel(nil)
		watch.Wait()
		switch {
		case err == nil, ctx.Err() != nil:
			return err
		case moved, errors.Is(err, ErrStopped):
		case errors.Is(err, errcode.NotCoordinator), errors.Is(err, errcode.NotLeaderOrFollower):
			// The broker's metadata is ahead or lagging, or its disk is full. No signal may follow, so poll.
			if err := wait.Sleep(ctx, 10*time.Millisecond); err != nil {
				return err
			}
		default:
			return err
		}
	}
}

// atPartition runs f at the leader of a partition.
func atPartition(ctx context.Context, k *Cluster, topic string, partition int32, f serverCall) error {
	return atLeader(ctx, k, func() *broker { return k.leaderOf(topic, partition) }, f)
}

// The topics where coordinators keep their state.
const (
	groupsTopic       = "__consumer_offsets"
	transactionsTopic = "__transaction_state"
)

// atCoordinator runs f at the coordinator of a group or a transactional id. If the coordinator's topic does not exist
// yet, it uses any broker.
func atCoordinator(ctx context.Context, k *Cluster, topic, key string, f serverCall) error {
	return atLeader(ctx, k, func() *broker {
		t := newestImage(k).Topic(topic)
		if t == nil {
			b, _ := k.running()
			return b
		}
		return k.leaderOf(topic, hash.CoordinatorPartition(key, int32(len(t.Partitions))))
	}, f)
}

// race runs f at all running brokers and returns the first result. It returns nil when a broker starts or stops, so
// that the caller checks again.
func race(ctx context.Context, k *Cluster, f serverCall) error {
	if !k.settings.several() {
		return atBroker(ctx, k.brokers[0], f)
	}
	if _, err := k.running(); err != nil {
		return err
	}
	there, cancel := context.WithCancelCause(ctx)
	runners := k.runners()
	results := make(chan error, len(runners)+1)
	var work sync.WaitGroup
	defer work.Wait()
	defer cancel(nil)
	for _, b := range runners {
		work.Go(func() { results <- atBroker(there, b, f) }) // ends with the race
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
		if _, err := serverOf(b); err == nil {
			all = append(all, b)
		}
	}
	return all
}
