package topics

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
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
	names := Names(slices.Collect(maps.Keys(timestamps)))
	seam.AddTopics(cl, names...) // keeps their metadata fresh between the attempts
	defer seam.RemoveTopics(cl, names...)
	work := seam.Track(cl, client.Wait{Role: "request", Partition: -1})
	defer work.Moved()

	all, rest := make(map[topicPartition]Found, len(timestamps)), maps.Clone(timestamps)
	begin := time.Now()
	var last error // error of the last attempt that ctx did not interrupt
	for attempt := 1; len(rest) > 0; attempt++ {
		found, err := ListOnce(ctx, cl, stable, rest)
		for tp, o := range found {
			all[tp] = o
			delete(rest, tp)
		}
		if err == nil {
			continue
		}

		if last == nil || ctx.Err() == nil {
			last = err
		}
		if ctx.Err() == nil && client.Retriable(err) {
			work.Waiting(err)
			if wait.Sleep(ctx, cl.Config().RetryBackoff) == nil {
				continue
			}
		}
		return all, lookupFailed(ctx, op, last, attempt, time.Since(begin))
	}
	return all, nil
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

// ListOnce is one attempt of ListOffsets. The error is about the partitions that the result lacks.
func ListOnce(ctx context.Context, cl *client.Client, stable bool,
	timestamps map[topicPartition]int64) (map[topicPartition]Found, error) {
	topology, err := cl.AwaitTopics(ctx, Names(slices.Collect(maps.Keys(timestamps)))...)
	if err != nil {
		return nil, err
	}

	found, failed := map[topicPartition]Found{}, map[topicPartition]error{}
	places := map[int32][]offsets.Place{}
	for tp, at := range timestamps {
		leader, epoch, ok := topology.Leader(tp.Topic, tp.Partition)
		t := topology.Topic(tp.Topic)
		switch {
		case ok:
			places[leader] = append(places[leader], offsets.Place{TopicPartition: tp, LeaderEpoch: epoch, Timestamp: at})
		case t != nil && t.Err == errcode.None && t.Partition(tp.Partition) == nil:
			failed[tp] = &client.OpError{Op: "Metadata", Topic: tp.Topic, Partition: tp.Partition,
				Err: errcode.UnknownTopicOrPartition, Hint: fmt.Sprintf("the topic has %d partitions", len(t.Partitions))}
		default:
			failed[tp] = listError(tp, errcode.LeaderNotAvailable)
		}
	}

	var mu sync.Mutex
	var requests sync.WaitGroup
	for broker, list := range places {
		requests.Go(func() { // ends with the request, which ctx bounds
			resp, err := queryLeader(ctx, cl, stable, broker, list)
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				failed[list[0].TopicPartition] = err
				return
			}
			for tp, p := range offsets.Listed(resp.(*message.ListOffsetsResponse)) {
				if code := errcode.Code(p.ErrorCode); code != errcode.None {
					failed[tp] = listError(tp, code)
				} else {
					found[tp] = Found{Offset: p.Offset, Timestamp: p.Timestamp, LeaderEpoch: p.LeaderEpoch}
				}
			}
		})
	}
	requests.Wait()

	// An error that no retry can cure comes first.
	for _, tp := range slices.SortedFunc(maps.Keys(failed), topicPartition.Compare) {
		if err == nil || (client.Retriable(err) && !client.Retriable(failed[tp])) {
			err = failed[tp]
		}
	}
	if client.Retriable(err) {
		cl.RefreshMetadata()
	}
	return found, err
}

func listError(tp topicPartition, code errcode.Code) error {
	return &client.OpError{Op: "ListOffsets", Topic: tp.Topic, Partition: tp.Partition, Err: code}
}

// queryLeader sends ListOffsets to one broker, and gives up when the leader changes. Request alone would keep retrying
// a broker that is gone.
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
		err = listError(first.TopicPartition, errcode.NotLeaderOrFollower)
	}
	return resp, err
}
