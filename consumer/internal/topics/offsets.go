package topics

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/client/seam/offsets"
	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// Found is the result of ListOffsets for one partition.
type Found struct {
	Offset      int64
	Timestamp   int64 // in milliseconds; -1 if the offset is not that of a record
	LeaderEpoch int32
}

// ListOffsets sends one request to each leader, and retries partitions with retriable errors until ctx ends. With an
// error, which names op, it still returns the offsets that it found.
func ListOffsets(ctx context.Context, cl *client.Client, op string, stable bool,
	timestamps map[topicPartition]int64) (map[topicPartition]Found, error) {
	names := topicsOf(timestamps)
	seam.AddTopics(cl, names...) // keeps their metadata fresh during the call
	defer seam.RemoveTopics(cl, names...)
	found := make(map[topicPartition]Found, len(timestamps))
	begin := time.Now()
	var last error // error of the last round that ctx did not interrupt
	work := seam.Track(cl, client.Wait{Role: "request", Partition: -1})
	defer work.Moved()
	for attempt := 1; len(found) < len(timestamps); attempt++ {
		again, err := queryLeaders(ctx, cl, stable, names, timestamps, found)
		if err == nil && len(again) > 0 {
			err = firstError(again)
		}
		if err == nil {
			continue
		}
		if last == nil || ctx.Err() == nil {
			last = err
		}
		if ctx.Err() == nil && client.Retriable(err) {
			work.Waiting(err)
			cl.RefreshMetadata()
			if wait.Sleep(ctx, cl.Config().RetryBackoff) == nil {
				continue
			}
		}
		return found, lookupFailed(ctx, op, last, attempt, time.Since(begin))
	}
	return found, nil
}

// firstError returns the error of the first failed partition, by name.
func firstError(again map[topicPartition]errcode.Code) error {
	var names []topicPartition
	for tp := range again {
		names = append(names, tp)
	}
	slices.SortFunc(names, func(a, b topicPartition) int { return strings.Compare(a.String(), b.String()) })
	e := &client.OpError{Op: "ListOffsets", Topic: names[0].Topic, Partition: names[0].Partition, Err: again[names[0]]}
	if len(names) > 1 {
		e.Hint = fmt.Sprintf("%d more partitions failed too", len(names)-1)
	}
	return e
}

// lookupFailed builds the error of a failed offset lookup, with operation, partition, attempts and duration.
func lookupFailed(ctx context.Context, op string, err error, attempts int, elapsed time.Duration) error {
	e := &client.OpError{Op: op, Partition: -1, Attempts: attempts, Elapsed: elapsed, Err: err}
	var inner *client.OpError
	if errors.As(err, &inner) {
		e.Topic = inner.Topic
		e.Partition = inner.Partition
		e.Broker = inner.Broker
		e.Hint = inner.Hint
		e.Err = inner.Err
	}
	if cause := context.Cause(ctx); cause != nil && !errors.Is(e.Err, cause) {
		e.Err = fmt.Errorf("%w: %w", cause, e.Err)
	}
	return e
}

// queryLeaders sends one round of ListOffsets requests for the partitions that are not in found yet. again has the
// partitions with retriable errors.
func queryLeaders(ctx context.Context, cl *client.Client, stable bool,
	names []string, timestamps map[topicPartition]int64, found map[topicPartition]Found) (again map[topicPartition]errcode.Code, err error) {
	topology, err := cl.AwaitTopics(ctx, names...)
	if err != nil {
		return nil, err
	}
	again = map[topicPartition]errcode.Code{}
	places := map[int32][]offsets.Place{}
	for tp, at := range timestamps {
		if _, done := found[tp]; done {
			continue
		}
		leader, epoch, ok := topology.Leader(tp.Topic, tp.Partition)
		if !ok {
			if t := topology.Topic(tp.Topic); t != nil && t.Err == errcode.None && t.Partition(tp.Partition) == nil {
				return again, &client.OpError{Op: "Metadata", Topic: tp.Topic, Partition: tp.Partition, Err: errcode.UnknownTopicOrPartition,
					Hint: fmt.Sprintf("the topic has %d partitions", len(t.Partitions))}
			}
			again[tp] = errcode.LeaderNotAvailable
			continue
		}
		places[leader] = append(places[leader], offsets.Place{TopicPartition: tp, LeaderEpoch: epoch, Timestamp: at})
	}
	var (
		mu    sync.Mutex
		group sync.WaitGroup
	)
	for broker, list := range places {
		group.Go(func() { // ends with the request, which ctx bounds
			resp, reqErr := queryLeader(ctx, cl, stable, broker, list)
			mu.Lock()
			defer mu.Unlock()
			if reqErr != nil {
				err = errors.Join(err, reqErr)
				return
			}
			if e := collect(resp.(*message.ListOffsetsResponse), found, again); e != nil {
				err = errors.Join(err, e)
			}
		})
	}
	group.Wait()
	return again, err
}

// queryLeader sends ListOffsets to one broker, and gives up when the leader changes. Request alone would keep retrying a
// broker that is gone.
func queryLeader(ctx context.Context, cl *client.Client, stable bool,
	broker int32, list []offsets.Place) (message.Response, error) {
	leading, end := context.WithCancel(ctx)
	defer end()
	first := list[0]
	defer seam.OnTopology(cl, func(t *client.Topology) {
		if leader, _, ok := t.Leader(first.Topic, first.Partition); ok && leader != broker {
			end()
		}
	})()
	// This avoids the consumer's fetch connection, where the request would wait behind a long-polling fetch.
	resp, err := cl.Request(leading, client.Broker(broker), offsets.ListRequest(stable, list...))
	if err != nil && leading.Err() != nil && ctx.Err() == nil {
		err = &client.OpError{Op: "ListOffsets", Topic: first.Topic, Partition: first.Partition, Err: errcode.NotLeaderOrFollower}
	}
	return resp, err
}

func topicsOf(timestamps map[topicPartition]int64) []string {
	names := map[string]bool{}
	for tp := range timestamps {
		names[tp.Topic] = true
	}
	return slices.Sorted(maps.Keys(names))
}

// collect sorts the partitions of a response into found and again (retriable). It returns the first non-retriable
// error.
func collect(resp *message.ListOffsetsResponse, found map[topicPartition]Found, again map[topicPartition]errcode.Code) error {
	for tp, p := range offsets.Listed(resp) {
		switch code := errcode.Code(p.ErrorCode); {
		case code == errcode.None:
			found[tp] = Found{Offset: p.Offset, Timestamp: p.Timestamp, LeaderEpoch: p.LeaderEpoch}
		case code.Retriable() || code == errcode.UnknownServerError:
			again[tp] = code
		default:
			return &client.OpError{Op: "ListOffsets", Topic: tp.Topic, Partition: tp.Partition, Err: code}
		}
	}
	return nil
}
