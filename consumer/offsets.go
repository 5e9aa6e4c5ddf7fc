package consumer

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

// OffsetAndTime is a record's place: its offset, timestamp and leader epoch.
type OffsetAndTime struct {
	Offset      int64
	Timestamp   time.Time // the zero Time if the offset is not that of a record
	LeaderEpoch int32     // -1 unknown
}

// BeginningOffsets returns the first offset of each partition, also of partitions that the consumer does not read. It
// retries until ctx ends, or for default.api.timeout.ms if ctx has no deadline. With an error, it still returns the
// offsets that it found.
func (c *Consumer) BeginningOffsets(ctx context.Context, list ...TopicPartition) (map[TopicPartition]int64, error) {
	return c.offsetsOf(ctx, "BeginningOffsets", c.cfg.Isolation, offsets.Earliest, list)
}

// EndOffsets returns the offset after the last record that the consumer may read. With ReadCommitted that is the last
// stable offset. It retries like BeginningOffsets.
func (c *Consumer) EndOffsets(ctx context.Context, list ...TopicPartition) (map[TopicPartition]int64, error) {
	return c.offsetsOf(ctx, "EndOffsets", c.cfg.Isolation, offsets.Latest, list)
}

// HighWatermarks is EndOffsets for a reader with ReadUncommitted: open transactions do not hold these offsets back.
func (c *Consumer) HighWatermarks(ctx context.Context, list ...TopicPartition) (map[TopicPartition]int64, error) {
	return c.offsetsOf(ctx, "HighWatermarks", ReadUncommitted, offsets.Latest, list)
}

func (c *Consumer) offsetsOf(ctx context.Context, op string, level IsolationLevel, timestamp int64, list []TopicPartition) (map[TopicPartition]int64, error) {
	timestamps := make(map[TopicPartition]int64, len(list))
	for _, tp := range list {
		timestamps[tp] = timestamp
	}
	found, err := c.listOffsetsAt(ctx, op, level, timestamps)
	out := make(map[TopicPartition]int64, len(found))
	for tp, o := range found {
		out[tp] = o.Offset
	}
	return out, err
}

// OffsetsForTimes returns the first record of each partition with that timestamp or a later one. The result lacks partitions
// without such a record. Times before 1970 are an error. It retries like BeginningOffsets.
func (c *Consumer) OffsetsForTimes(ctx context.Context, times map[TopicPartition]time.Time) (map[TopicPartition]OffsetAndTime, error) {
	timestamps := make(map[TopicPartition]int64, len(times))
	for tp, t := range times {
		timestamps[tp] = t.UnixMilli()
		if timestamps[tp] < 0 {
			// Negative timestamps have special meanings in ListOffsets: -1 would return the end offset.
			return nil, fmt.Errorf("consumer: OffsetsForTimes: %s is before 1970, which Kafka cannot look up", t.UTC().Format(time.RFC3339))
		}
	}
	found, err := c.listOffsets(ctx, "OffsetsForTimes", timestamps)
	for tp, o := range found {
		if o.Offset < 0 {
			delete(found, tp)
		}
	}
	return found, err
}

// Lag returns how many offsets each partition is behind its end. There may be fewer records, because markers and
// compacted records count. The result lacks partitions without a position. Lag sends requests; Partitions has the last
// known figures.
func (c *Consumer) Lag(ctx context.Context) (map[TopicPartition]int64, error) {
	if c.queue != nil {
		return nil, fmt.Errorf("%w; admin.Lag has the lag of the group", ErrSharing)
	}
	ends, err := c.EndOffsets(ctx, c.orAllPartitions(nil)...)
	out := make(map[TopicPartition]int64, len(ends))
	for tp, end := range ends {
		if p, ok := c.Position(tp); ok {
			out[tp] = max(end-p.Offset, 0)
		}
	}
	return out, err
}

// listOffsets sends one ListOffsets request to each leader, and retries partitions with retriable errors. With an
// error, it still returns the offsets that it found.
func (c *Consumer) listOffsets(ctx context.Context, op string, timestamps map[TopicPartition]int64) (map[TopicPartition]OffsetAndTime, error) {
	return c.listOffsetsAt(ctx, op, c.cfg.Isolation, timestamps)
}

func (c *Consumer) listOffsetsAt(ctx context.Context, op string, level IsolationLevel, timestamps map[TopicPartition]int64) (map[TopicPartition]OffsetAndTime, error) {
	if err := c.checkContext(ctx, op); err != nil {
		return nil, err
	}
	if c.driver.Closed() {
		return nil, ErrClosed
	}
	ctx, cancel := c.withAPITimeout(ctx)
	defer cancel()
	names := topicsOf(timestamps)
	seam.AddTopics(c.cl, names...) // keeps their metadata fresh during the call
	defer seam.RemoveTopics(c.cl, names...)
	found := make(map[TopicPartition]OffsetAndTime, len(timestamps))
	begin := time.Now()
	var last error // error of the last round that ctx did not interrupt
	for attempt := 1; len(found) < len(timestamps); attempt++ {
		again, err := c.queryLeaders(ctx, level, names, timestamps, found)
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
			c.cl.RefreshMetadata()
			if wait.Sleep(ctx, c.cl.Config().RetryBackoff) == nil {
				continue
			}
		}
		return found, lookupFailed(ctx, op, last, attempt, time.Since(begin))
	}
	return found, nil
}

// withAPITimeout adds default.api.timeout.ms to ctx, unless it has a deadline. The result also ends with Close.
func (c *Consumer) withAPITimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, end := context.WithCancelCause(ctx)
	stop := context.AfterFunc(c.driver.Context(), func() { end(ErrClosed) })
	cancel := func() {}
	if _, ok := ctx.Deadline(); !ok && c.cfg.APITimeout > 0 {
		ctx, cancel = context.WithTimeoutCause(ctx, c.cfg.APITimeout,
			fmt.Errorf("%w: default.api.timeout.ms is %s", context.DeadlineExceeded, c.cfg.APITimeout))
	}
	return ctx, func() { cancel(); stop(); end(nil) }
}

// firstError returns the error of the first failed partition, by name.
func firstError(again map[TopicPartition]errcode.Code) error {
	var names []TopicPartition
	for tp := range again {
		names = append(names, tp)
	}
	slices.SortFunc(names, func(a, b TopicPartition) int { return strings.Compare(a.String(), b.String()) })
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
func (c *Consumer) queryLeaders(ctx context.Context, level IsolationLevel, names []string, timestamps map[TopicPartition]int64, found map[TopicPartition]OffsetAndTime) (again map[TopicPartition]errcode.Code, err error) {
	topology, err := c.cl.AwaitTopics(ctx, names...)
	if err != nil {
		return nil, err
	}
	again = map[TopicPartition]errcode.Code{}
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
			resp, reqErr := c.queryLeader(ctx, level, broker, list)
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
func (c *Consumer) queryLeader(ctx context.Context, level IsolationLevel, broker int32, list []offsets.Place) (message.Response, error) {
	leading, end := context.WithCancel(ctx)
	defer end()
	first := list[0]
	defer seam.OnTopology(c.cl, func(t *client.Topology) {
		if leader, _, ok := t.Leader(first.Topic, first.Partition); ok && leader != broker {
			end()
		}
	})()
	// This avoids the consumer's fetch connection, where the request would wait behind a long-polling fetch.
	resp, err := c.cl.Request(leading, client.Broker(broker), offsets.ListRequest(level == ReadCommitted, list...))
	if err != nil && leading.Err() != nil && ctx.Err() == nil {
		err = &client.OpError{Op: "ListOffsets", Topic: first.Topic, Partition: first.Partition, Err: errcode.NotLeaderOrFollower}
	}
	return resp, err
}

func topicsOf(timestamps map[TopicPartition]int64) []string {
	names := map[string]bool{}
	for tp := range timestamps {
		names[tp.Topic] = true
	}
	return slices.Sorted(maps.Keys(names))
}

// collect sorts the partitions of a response into found and again (retriable). It returns the first non-retriable
// error.
func collect(resp *message.ListOffsetsResponse, found map[TopicPartition]OffsetAndTime, again map[TopicPartition]errcode.Code) error {
	for tp, p := range offsets.Listed(resp) {
		switch code := errcode.Code(p.ErrorCode); {
		case code == errcode.None:
			found[tp] = OffsetAndTime{Offset: p.Offset, Timestamp: timestamp(p.Timestamp, CreateTime), LeaderEpoch: p.LeaderEpoch}
		case code.Retriable() || code == errcode.UnknownServerError:
			again[tp] = code
		default:
			return &client.OpError{Op: "ListOffsets", Topic: tp.Topic, Partition: tp.Partition, Err: code}
		}
	}
	return nil
}
