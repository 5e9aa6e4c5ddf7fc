package fakebroker

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/fakebroker/internal/group"
	"github.com/ottla-kafka/ottla/fakebroker/internal/hooks"
	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/network"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server"
	"github.com/ottla-kafka/ottla/fakebroker/internal/storage"
	"github.com/ottla-kafka/ottla/fakebroker/internal/wait"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

func init() {
	hooks.Clean = func(ctx context.Context, cluster any, start func() error, keep ...string) error {
		k := cluster.(*Cluster)
		afterFault := hasFault(k)
		var staying []string
		if afterFault {
			// librdkafka closes its connection to the coordinator when all its other ones are dropped.
			eachServer(k, nil, func(b *server.Broker) { staying = append(staying, b.Requests().SurelyConnected()...) })
			release := holdFetches(k)
			defer release()
		}
		if err := endFaults(ctx, k, afterFault); err != nil {
			return err
		}
		if err := start(); err != nil {
			return err
		}

		for {
			// A coordinator may still load, a leader change, or a client create or delete a topic. Each step can be
			// repeated.
			err := clean(ctx, k, keep, staying)
			if err == nil || wait.Sleep(ctx, 10*time.Millisecond) != nil {
				return err
			}
		}
	}
}

// hasFault reports whether the network or the state of a broker may hold up requests.
func hasFault(k *Cluster) bool {
	return len(k.Net().Faults())+len(k.Paused())+len(k.Stopped()) > 0 || k.mesh.Delays()
}

// holdFetches makes new fetches of clients wait. A record that has waited for followers becomes visible when they
// return, and a consumer that stays must not get it before it is deleted.
func holdFetches(k *Cluster) (release func()) {
	released := make(chan struct{})
	rule := k.Inject(fault.On(wire.KeyFetch, wire.KeyShareFetch).OnArrival(func(fault.Point) { <-released }))
	return func() {
		rule.Remove()
		close(released)
	}
}

// endFaults first drops what clients have under way, because the end of a fault would deliver it.
func endFaults(ctx context.Context, k *Cluster, afterFault bool) error {
	var dropped []*network.Peer
	eachServer(k, nil, func(b *server.Broker) { dropped = append(dropped, b.DropLeftovers(afterFault)...) })

	k.Net().Heal()
	k.mesh.Hurry()
	if err := errors.Join(k.SkewClock(0), k.Resume(ctx)); err != nil {
		return err
	}

	for _, peer := range dropped {
		for !peer.Ended() { // its handler may be in the middle of an append
			if err := wait.Sleep(ctx, time.Millisecond); err != nil {
				return fmt.Errorf("wait for the last requests of closed connections: %w", err)
			}
		}
	}
	return nil
}

func clean(ctx context.Context, k *Cluster, keep, staying []string) error {
	lags := func(p *image.Partition) bool { return p.Leader == image.NoLeader || len(p.ISR) < len(p.Replicas) }
	if err := awaitPartitions(ctx, k, lags); err != nil {
		return fmt.Errorf("wait until all replicas are in sync: %w", err)
	}

	if err := errors.Join(abortTransactions(ctx, k), expireDisconnected(ctx, k, staying)); err != nil {
		return err
	}

	for t := range newestImage(k).Topics() {
		if image.Internal(t.Name) || slices.Contains(keep, t.Name) {
			continue
		}
		if err := emptyTopic(ctx, k, t); err != nil {
			return fmt.Errorf("delete the records of %s: %w", t.Name, err)
		}
	}
	return nil
}

// abortTransactions returns when the logs have the markers of all transactions that were open.
func abortTransactions(ctx context.Context, k *Cluster) error {
	all, err := k.Transactions(ctx)
	if err != nil {
		return err
	}
	for _, t := range all {
		if len(t.Partitions) == 0 {
			continue
		}
		err := k.ExpireTransaction(ctx, t.ID)
		if err == nil || errors.Is(err, errcode.InvalidTxnState) { // its producer has ended it
			_, err = k.AwaitTransaction(ctx, t.ID, func(t *Transaction) bool {
				return t.State != TransactionPrepareAbort && t.State != TransactionPrepareCommit
			})
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// expireDisconnected removes the members without a connection to their coordinator, except those in staying. One whose
// client has gone without leaving would pass for that of the next test, and keep its partitions until its session ended.
// One that only has not found its new coordinator yet joins again.
func expireDisconnected(ctx context.Context, k *Cluster, staying []string) error {
	ids, err := k.Groups(ctx)
	for _, id := range ids {
		err = errors.Join(err, atCoordinator(ctx, k, groupsTopic, id, func(ctx context.Context, b *server.Broker) error {
			view, err := b.Group(ctx, id)
			if err != nil {
				return err
			}
			for _, m := range groupOf(view).Members {
				if !b.Requests().IsConnected(m.ID) && !slices.Contains(staying, m.ID) {
					err = errors.Join(err, b.CommandGroup(ctx, id, group.ExpireSession{Group: id, Member: m.ID}))
				}
			}
			return err
		}))
	}
	return err
}

// emptyTopic moves the start of each partition to its end, and frees the segments. Unlike DeleteRecords it takes
// compacted topics, and does not wait for the followers' next fetch to tell them.
func emptyTopic(ctx context.Context, k *Cluster, t *image.Topic) error {
	ends := map[int32]int64{}
	for p := range t.Count() {
		offsets, err := k.Offsets(t.Name, p)
		if err == nil {
			err = k.AwaitRecords(ctx, t.Name, p, offsets.LogEnd) // then the followers have them, too
		}
		if err != nil {
			return err
		}
		ends[p] = offsets.LogEnd
	}

	return atAll(ctx, k, func(ctx context.Context, s *server.Broker) error {
		var raised []*storage.Log
		for p, end := range ends {
			if log, ok := s.Log(t.Name, p); ok && log.LogStartOffset() < end {
				if err := log.RaiseLogStart(end); err != nil {
					return err
				}
				raised = append(raised, log)
			}
		}
		if raised == nil {
			return nil
		}
		return errors.Join(storage.SyncLogStarts(raised...), s.Replicas().Roll(ctx, t.Name),
			s.Replicas().ApplyRetention(ctx, t.Name))
	})
}
