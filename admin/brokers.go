package admin

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sort"
	"strconv"
	"strings"
	"sync"

	"github.com/ottla-kafka/ottla/client"
)

// atBrokers calls send for all brokers concurrently, and merges their rows, sorted by id. If a broker fails, it returns
// the rows of the others with the error. If a failed broker has left the cluster, others now coordinate its rows, so
// atBrokers starts over.
func atBrokers[R any](ctx context.Context, a *Admin, id func(R) string, send func(ctx context.Context, broker int32) ([]R, error)) ([]R, error) {
	found, failed := map[int32][]R{}, map[int32]error{}
	retriable := func(_ error, round int) bool {
		for _, err := range failed {
			if transient(err, round) {
				return true
			}
		}
		return false
	}
	round := 0
	err := a.retry(ctx, retriable, func(ctx context.Context) error {
		brokers, err := a.brokers(ctx)
		if err != nil {
			clear(failed) // the client has retried already
			return err
		}
		for broker := range failed {
			if !slices.Contains(brokers, broker) {
				clear(found)
				clear(failed)
				break
			}
		}
		round++
		left := slices.DeleteFunc(brokers, func(broker int32) bool {
			_, responded := found[broker]
			return responded || (failed[broker] != nil && !transient(failed[broker], round))
		})
		rows, sendErrs := make([][]R, len(left)), make([]error, len(left))
		var wg sync.WaitGroup
		for i, broker := range left {
			wg.Go(func() { rows[i], sendErrs[i] = send(ctx, broker) }) // ends with its request
		}
		wg.Wait()
		for i, broker := range left {
			failed[broker] = sendErrs[i]
			if sendErrs[i] == nil {
				found[broker] = rows[i]
				delete(failed, broker)
			}
		}
		return joinErrors(inOrder(failed))
	})
	rows := slices.Concat(inOrder(found)...)
	sort.SliceStable(rows, func(i, j int) bool { return id(rows[i]) < id(rows[j]) })
	// Two brokers may return the same id if its coordinator moved in between.
	rows = slices.CompactFunc(rows, func(x, y R) bool { return id(x) == id(y) })
	return rows, err
}

// inOrder returns the values sorted by broker id.
func inOrder[V any](of map[int32]V) []V {
	var list []V
	for _, broker := range slices.Sorted(maps.Keys(of)) {
		list = append(list, of[broker])
	}
	return list
}

// brokers returns the ids of the cluster's brokers.
func (a *Admin) brokers(ctx context.Context) ([]int32, error) {
	meta, err := a.metadataResponse(ctx, onlyBrokers)
	if err != nil {
		return nil, err
	}
	var ids []int32
	for _, b := range meta.Brokers {
		ids = append(ids, b.NodeId)
	}
	slices.Sort(ids)
	return ids, nil
}

// checkBroker returns an error if the cluster has no such broker.
func (a *Admin) checkBroker(ctx context.Context, broker int32) error {
	ids, err := a.brokers(ctx)
	if err == nil && !slices.Contains(ids, broker) {
		err = &absentError{broker, ids}
	}
	return err
}

// absentError means that the cluster has no such broker. It matches client.ErrUnknownBroker.
type absentError struct {
	broker int32
	there  []int32
}

func (e *absentError) Error() string {
	var ids []string
	for _, id := range e.there {
		ids = append(ids, strconv.Itoa(int(id)))
	}
	return fmt.Sprintf("%v: broker %d does not exist, the cluster has %s", client.ErrUnknownBroker, e.broker, strings.Join(ids, ", "))
}

func (e *absentError) Is(target error) bool { return target == client.ErrUnknownBroker }
