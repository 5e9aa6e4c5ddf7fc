package facts

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
)

// Waiting returns the offsets that wait for a group. Those before the log start offset no longer exist.
func Waiting(tp admin.TopicPartition, committed, start, end int64) Range {
	return Range{TopicPartition: tp, Start: max(committed, start, 0), End: end}
}

// Oldest is the first record of a range. For the range of Waiting, its age is the group's lag in time.
type Oldest struct {
	Time  time.Time // zero if the record has no timestamp
	Empty bool      // the range has only transaction markers and gaps
	Err   error

	key string // for a sentence
}

// shortKey returns a key, or its beginning if it is long.
func shortKey(key []byte) string {
	short := fmt.Sprintf("%.64s", key)
	if len(short) < len(key) {
		short += "…"
	}
	return short
}

// Each consumer of OldestRecords logs in at each broker, and Amazon MSK allows as few as four logins a second. So one
// more starts only for roundsPerReader more rounds, which take about as long as its connection.
const maxReaders, roundsPerReader = 8, 4

// round has at most one range of each partition, because a consumer has one position there.
type round map[admin.TopicPartition]Range

// OldestRecords reads the first record of each range. One consumer reads all partitions. A few more share the work if
// many groups wait at different offsets of a partition. The result lacks the ranges that are not read when ctx ends.
func OldestRecords(ctx context.Context, cl *client.Client, ranges []Range, opts ...consumer.Option) (map[Range]Oldest, error) {
	rounds := splitIntoRounds(ranges)
	readers := min(maxReaders, (len(rounds)+roundsPerReader-1)/roundsPerReader)
	found, errs := make([]map[Range]Oldest, readers), make([]error, readers)
	var reading sync.WaitGroup
	for i := range readers {
		own := rounds[i*len(rounds)/readers : (i+1)*len(rounds)/readers]
		found[i] = map[Range]Oldest{}
		reading.Go(func() { errs[i] = readRounds(ctx, cl, own, found[i], opts) }) // ends with ctx
	}
	reading.Wait()

	all := map[Range]Oldest{}
	for _, part := range found {
		maps.Copy(all, part)
	}
	return all, cmp.Or(errs...)
}

func splitIntoRounds(ranges []Range) (rounds []round) {
	seen, taken := map[Range]bool{}, map[admin.TopicPartition]int{}
	for _, r := range ranges {
		if seen[r] {
			continue
		}
		seen[r] = true
		n := taken[r.TopicPartition]
		if n == len(rounds) {
			rounds = append(rounds, round{})
		}
		rounds[n][r.TopicPartition] = r
		taken[r.TopicPartition]++
	}
	return rounds
}

func (r round) starts() (all []consumer.Assignment) {
	for tp, in := range r {
		all = append(all, consumer.Assignment{TopicPartition: tp, Start: consumer.AtOffset(in.Start)})
	}
	return all
}

func readRounds(ctx context.Context, cl *client.Client, rounds []round, found map[Range]Oldest, opts []consumer.Option) error {
	c, err := consumer.New(cl, append([]consumer.Option{consumer.From(consumer.Nearest), consumer.MaxBytes(4 << 20),
		consumer.Isolation(consumer.ReadUncommitted), consumer.OnTopicReplaced(consumer.ReplacedStop),
		consumer.MaxPartitionBytes(16 << 10), consumer.MaxWait(10 * time.Millisecond),
		func(cfg *consumer.Config) { cfg.Assigned = rounds[0].starts() }}, opts...)...)
	if err != nil {
		return err
	}
	defer c.Close()
	for _, r := range rounds {
		if err := c.Add(r.starts()...); err != nil {
			return err
		}
		if err := readOldest(ctx, c, r, found); err != nil {
			return err
		}
	}
	return nil
}

// readOldest adds the first record of each open range to found, and removes the partitions from the consumer.
func readOldest(ctx context.Context, c *consumer.Consumer, open round, found map[Range]Oldest) error {
	for len(open) > 0 {
		ends := map[admin.TopicPartition]int64{}
		for tp, r := range open {
			ends[tp] = r.End
		}
		finished, result := slices.Collect(maps.Keys(open)), Oldest{Empty: true} // unless the loop gets a record
		for record, err := range c.RecordsUntil(ctx, ends) {
			if _, ofPartition := open[record.TopicPartition()]; !ofPartition {
				return err
			}
			finished = []admin.TopicPartition{record.TopicPartition()}
			result = Oldest{Time: record.Timestamp, Err: err, key: shortKey(record.Key)}
			break
		}

		for _, tp := range finished {
			found[open[tp]] = result
			delete(open, tp)
		}
		if err := c.Remove(finished...); err != nil {
			return err
		}
	}
	return nil
}
