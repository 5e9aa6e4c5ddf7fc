package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/ottla-kafka/ottla/wire/errcode"
)

// atLeaders calls send concurrently for the leaders of partitions. If a leader has moved or failed, it retries with new
// metadata. send gets the indexes of the partitions that its broker leads, and must write only those elements of errs.
func (a *Admin) atLeaders(ctx context.Context, op string, partitions []TopicPartition,
	send func(ctx context.Context, broker int32, some []int, errs []error)) []error {
	retriable := func(err error, round int) bool {
		skipped := a.skipOffline && errors.Is(err, errcode.LeaderNotAvailable)
		return !skipped && transient(err, round)
	}
	return a.rounds(ctx, len(partitions), retriable, func(ctx context.Context, left []int, errs []error) {
		var wg sync.WaitGroup
		for broker, some := range a.leaders(ctx, op, partitions, left, errs) {
			wg.Go(func() { send(ctx, broker, some, errs) }) // ends with its one request, which ends with ctx
		}
		wg.Wait()
	})
}

// leaders groups partitions by their leaders, from new metadata. Partitions without a leader get an error. No topic is
// created.
func (a *Admin) leaders(ctx context.Context, op string, partitions []TopicPartition, left []int, errs []error) map[int32][]int {
	var names []string
	for _, i := range left {
		names = append(names, partitions[i].Topic)
	}
	slices.Sort(names)
	topics, err := a.metadata(ctx, slices.Compact(names))
	if err != nil {
		setAll(errs, left, err)
		return nil
	}

	byLeader := map[int32][]int{}
	for _, i := range left {
		leader, err := leaderIn(topics, op, partitions[i])
		if err != nil {
			errs[i] = err
			continue
		}
		byLeader[leader] = append(byLeader[leader], i)
	}
	return byLeader
}

// leaderIn returns the leader of a partition.
func leaderIn(topics map[string]Topic, op string, tp TopicPartition) (int32, error) {
	failed := func(code errcode.Code, text string) (int32, error) {
		return -1, &Error{Op: op, What: tp.String(), Code: code, Message: text}
	}
	t, ok := topics[tp.Topic]
	switch {
	case !ok:
		return -1, leftOut(op, tp.String())
	case t.Err != nil:
		return failed(codeOf(t.Err), "")
	}
	at, ok := slices.BinarySearchFunc(t.Partitions, tp.Partition, func(p Partition, id int32) int { return int(p.ID) - int(id) })
	switch {
	case !ok:
		return failed(errcode.UnknownTopicOrPartition,
			fmt.Sprintf("topic %q has %d partitions, but no partition %d", tp.Topic, len(t.Partitions), tp.Partition))
	case t.Partitions[at].Leader < 0:
		return failed(errcode.LeaderNotAvailable, "the partition has no leader now")
	}
	return t.Partitions[at].Leader, nil
}

// unique removes repetitions and keeps the order. Brokers refuse requests that name a thing twice.
func unique[T comparable](list []T) []T {
	seen := make(map[T]bool, len(list))
	var out []T
	for _, x := range list {
		if !seen[x] {
			seen[x] = true
			out = append(out, x)
		}
	}
	return out
}
