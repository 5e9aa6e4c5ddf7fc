package topics

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/client/seam/offsets"
	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// Found is the result of ListOffsets for one partition. Its Timestamp is -1 if the offset is not that of a record.
type Found = message.ListOffsetsPartitionResponse

// Listed has the results for some partitions.
type Listed = map[topicPartition]Found

// Patience is how long the offsets that one leader has sent wait for those of the others.
const Patience = time.Second

// At returns the argument of ListOffsets for one timestamp in all partitions.
func At(timestamp int64, parts []topicPartition) map[topicPartition]int64 {
	timestamps := make(map[topicPartition]int64, len(parts))
	for _, tp := range parts {
		timestamps[tp] = timestamp
	}
	return timestamps
}

// ListOffsets sends one request to each leader, and retries partitions with retriable errors until ctx ends. It passes
// each offset to take, as ListOnce does. The error names op.
func ListOffsets(ctx context.Context, cl *client.Client, op string, stable bool,
	timestamps map[topicPartition]int64, take func(topicPartition, Found)) error {
	names := Names(slices.Collect(maps.Keys(timestamps)))
	seam.AddTopics(cl, names...) // keeps their metadata fresh between the attempts
	defer seam.RemoveTopics(cl, names...)
	work := seam.Track(cl, client.Wait{Role: "request", Partition: -1})
	defer work.Moved()

	rest, begin := maps.Clone(timestamps), time.Now()
	var last error // error of the last attempt that ctx did not interrupt
	for attempt := 1; len(rest) > 0; attempt++ {
		err := ListOnce(ctx, cl, stable, rest, func(found Listed) {
			for tp, o := range found {
				take(tp, o)
				delete(rest, tp)
			}
		})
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
		return lookupFailed(ctx, op, last, attempt, time.Since(begin))
	}
	return nil
}

// lookupFailed builds the error of a failed offset lookup, with operation, partition, attempts and duration.
func lookupFailed(ctx context.Context, op string, err error, attempts int, elapsed time.Duration) error {
	e := &client.OpError{Partition: -1, Err: err}
	if inner, ok := errors.AsType[*client.OpError](err); ok {
		*e = *inner
	}
	e.Op = op
	e.Attempts = attempts
	e.Elapsed = elapsed
	if cause := context.Cause(ctx); cause != nil && !errors.Is(e.Err, cause) {
		e.Err = fmt.Errorf("%w: %w", cause, e.Err)
	}
	return e
}

// ListOnce is one attempt of ListOffsets. It calls take with the new offsets, if any, when all leaders have responded.
// Until then it does so once per Patience, so that a silent leader delays no other. The error is about the partitions
// that take has not got.
func ListOnce(ctx context.Context, cl *client.Client, stable bool,
	timestamps map[topicPartition]int64, take func(Listed)) error {
	topology, err := awaitLeaders(ctx, cl, slices.Collect(maps.Keys(timestamps)))
	if err != nil {
		return err
	}

	found, failed := Listed{}, map[topicPartition]error{}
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

	responses := make(chan func()) // each adds a response to found and failed
	for broker, list := range places {
		go func() { // ends with the request, which ctx bounds
			resp, err := queryLeader(ctx, cl, stable, broker, list)
			responses <- func() {
				if err != nil {
					failed[list[0].TopicPartition] = err
					return
				}
				for tp, p := range offsets.ListedFor(resp.(*message.ListOffsetsResponse), list) {
					if code := errcode.Code(p.ErrorCode); code != errcode.None {
						failed[tp] = listError(tp, code)
					} else {
						found[tp] = p
					}
				}
			}
		}()
	}
	for left, tick := len(places), time.Tick(Patience); left > 0; {
		select {
		case add := <-responses:
			add()
			left--
		case <-tick:
			take(found)
			clear(found)
		}
	}
	take(found)

	// An error that no retry can cure comes first.
	for _, tp := range slices.SortedFunc(maps.Keys(failed), topicPartition.Compare) {
		if err == nil || (client.Retriable(err) && !client.Retriable(failed[tp])) {
			err = failed[tp]
		}
	}
	if client.Retriable(err) {
		cl.RefreshMetadata()
	}
	return err
}

// awaitLeaders is Client.AwaitTopics. But once one of the partitions has a leader, the other topics delay it by no more
// than Patience.
func awaitLeaders(ctx context.Context, cl *client.Client, parts []topicPartition) (*client.Topology, error) {
	names := Names(parts)
	if len(names) < 2 {
		return cl.AwaitTopics(ctx, names...)
	}
	someLed := func() bool {
		return slices.ContainsFunc(parts, func(tp topicPartition) bool {
			_, _, led := cl.Topology().Leader(tp.Topic, tp.Partition)
			return led
		})
	}

	waiting, stop := context.WithCancel(ctx)
	defer stop()
	go func() { // ends with this function
		for wait.Sleep(waiting, Patience) == nil && !someLed() {
		}
		stop()
	}()
	topology, err := cl.AwaitTopics(waiting, names...)
	if err != nil && ctx.Err() == nil && someLed() {
		return cl.Topology(), nil
	}
	return topology, err
}

func listError(tp topicPartition, code errcode.Code) error {
	return &client.OpError{Op: "ListOffsets", Topic: tp.Topic, Partition: tp.Partition, Err: code}
}

// queryLeader sends ListOffsets to one broker, and gives up when a leader changes. Request alone would keep retrying
// a broker that is gone.
func queryLeader(ctx context.Context, cl *client.Client, stable bool,
	broker int32, list []offsets.Place) (message.Response, error) {
	leading, end := context.WithCancel(ctx)
	defer end()
	defer seam.OnTopology(cl, func(t *client.Topology) {
		for _, p := range list {
			if leader, _, ok := t.Leader(p.Topic, p.Partition); ok && leader != broker {
				end()
			}
		}
	})()
	// This avoids the consumer's fetch connection, where the request would wait behind a long-polling fetch.
	resp, err := cl.Request(leading, client.Broker(broker), offsets.ListRequest(stable, list...))
	if err != nil && leading.Err() != nil && ctx.Err() == nil {
		err = listError(list[0].TopicPartition, errcode.NotLeaderOrFollower)
	}
	return resp, err
}
