package records

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/facts"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/shown"
)

// chosen returns the partitions to read: those that have a leader, and the others.
func (p *positions) chosen(ctx context.Context, s *cli.Session,
	names ...string) (online, offline []admin.TopicPartition, err error) {
	topics, err := s.Topics(ctx, names...)
	if err != nil {
		return nil, nil, err
	}
	wanted := slices.AppendSeq(slices.Clone(p.only), maps.Keys(p.single))
	for _, t := range topics {
		for _, n := range wanted {
			if n < 0 || int(n) >= len(t.Partitions) {
				return nil, nil, fmt.Errorf("topic '%s' has partitions 0 to %d, but no partition %d",
					t.Name, len(t.Partitions)-1, n)
			}
		}
		for i, tp := range facts.Partitions(t) {
			switch {
			case len(wanted) > 0 && !slices.Contains(wanted, tp.Partition):
			case t.Partitions[i].Leader < 0:
				offline = append(offline, tp)
			default:
				online = append(online, tp)
			}
		}
	}
	return online, offline, nil
}

// ranges returns the offsets to read in each partition, up to its current end at most. It waits for all leaders.
func (p *positions) ranges(ctx context.Context, io cli.Streams, s *cli.Session, cfg consumer.Config,
	list []admin.TopicPartition) ([]facts.Range, error) {
	adm, end := admin.New(s.Client), admin.Latest
	if cfg.Isolation == consumer.ReadCommitted {
		end = admin.LastStable
	}
	logs, err := facts.Ranges(ctx, adm, end, list)
	ranges, skipped := slices.Clone(logs), logs
	if err == nil && !p.untilTime.IsZero() {
		ranges, err = facts.Before(ctx, adm, p.untilTime, logs)
	}
	if err == nil && p.kind == atTime {
		skipped, err = facts.Before(ctx, adm, p.at, logs)
	}
	if err != nil {
		return nil, err
	}

	// Only reading all the rest would show whether its times are in order.
	if rest := facts.Total(logs).N - facts.Total(ranges).N; rest > 0 {
		io.Notef("--until stops at the first later record of each partition; the %s from there on may have earlier times",
			shown.Count(rest, "offset"))
	}

	for i, log := range logs {
		r := &ranges[i]
		if p.untilOffset != nil {
			r.End = min(r.End, int64(*p.untilOffset))
		}
		switch n, single := p.single[r.Partition]; {
		case single:
			r.Start = n
		case p.kind == atOffset:
			r.Start = p.n
		case p.kind == atTime || p.kind == atEnd:
			r.Start = skipped[i].End
		}
		if r.Start < log.Start || r.Start > log.End {
			return nil, fmt.Errorf("%v has offsets %d to %d, not %d: use -o start, -o end or one of these offsets",
				r.TopicPartition, log.Start, log.End, r.Start)
		}
		r.End = max(r.Start, r.End)
	}
	if p.kind == atLast {
		err = keepLast(ctx, s, cfg, ranges, p.n)
	}
	return ranges, err
}

// keepLast moves the start of each range to its nth last record. Transaction markers, aborted and compacted records
// have offsets too, so it reads backwards from the end, in growing steps.
func keepLast(ctx context.Context, s *cli.Session, cfg consumer.Config, ranges []facts.Range, n int64) error {
	var open []*facts.Range
	for i, r := range ranges {
		if r.Size() > n {
			open = append(open, &ranges[i])
		}
	}
	for step := n; len(open) > 0; step *= 4 {
		var tails []facts.Range
		for _, r := range open {
			tail := *r
			tail.Start = max(r.Start, r.End-step)
			tails = append(tails, tail)
		}
		found := map[admin.TopicPartition][]int64{}
		err := readRanges(ctx, s, cfg, tails, func(r *consumer.Record) error {
			found[r.TopicPartition()] = append(found[r.TopicPartition()], r.Offset)
			return nil
		})
		if err != nil {
			return err
		}

		open = slices.DeleteFunc(open, func(r *facts.Range) bool {
			offsets := found[r.TopicPartition]
			if extra := int64(len(offsets)) - n; extra >= 0 {
				r.Start = append(offsets, r.End)[extra]
				return true
			}
			return r.Size() <= step
		})
	}
	return nil
}

// assign sets the partitions of a consumer without a group, and returns the ends of the ranges.
func assign(cfg *consumer.Config, ranges []facts.Range) map[admin.TopicPartition]int64 {
	ends := map[admin.TopicPartition]int64{}
	for _, r := range ranges {
		consumer.AssignAt(r.Topic, r.Partition, consumer.AtOffset(r.Start))(cfg)
		ends[r.TopicPartition] = r.End
	}
	return ends
}

// readRanges calls visit for each record of the ranges, until the first error.
func readRanges(ctx context.Context, s *cli.Session, cfg consumer.Config, ranges []facts.Range,
	visit func(*consumer.Record) error) error {
	ends := assign(&cfg, ranges)
	r, err := consumer.New(s.Client, func(c *consumer.Config) { *c = cfg })
	if err != nil {
		return cli.UsageError(err)
	}
	defer r.Close()
	for record, err := range r.RecordsUntil(ctx, ends) {
		if err == nil {
			err = visit(&record)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
