package loss

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/facts"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/shown"
)

// describe returns a loss for each way in which a shift keeps less.
func (l lookup) describe(ctx context.Context, s *shift) (losses []Loss) {
	add := func(what string, effect Loss) {
		effect.Text = s.topics() + ": " + what + ": " + effect.Text
		losses = append(losses, effect)
	}
	if from, to := s.limits(maxAge, "delete"); to < from {
		add("retention of "+insteadOf(to, from, span, "ms"), l.older(ctx, s.partitions, to))
	}
	if from, to := s.limits(maxBytes, "delete"); to < from {
		add("a size for each partition of "+insteadOf(to, from, shown.Bytes, "bytes"), l.beyond(ctx, s.partitions, to))
	}
	if from, to := s.from.number(maxRecord), s.to.number(maxRecord); to < from {
		add("batches of at most "+insteadOf(to, from, shown.Bytes, "bytes"), Loss{Text: "larger ones are refused"})
	}
	if s.to.isOn(uncleanElection) && !s.from.isOn(uncleanElection) {
		add("unclean elections", Loss{Text: "a replica that is behind may lead, and what it lacks is lost"})
	}
	if !s.from.has("compact") {
		if s.to.has("compact") {
			add("compaction", l.compacted(ctx, s.partitions))
		}
		return losses
	}
	if from, to := s.limits(tombstoneAge, "compact"); to < from {
		add("tombstones stay "+insteadOf(to, from, span, "ms"), Loss{Text: "a slower consumer misses deletions"})
	}
	if from, to := s.limits(compactionLag, "compact"); to < from {
		add("overwritten records stay "+insteadOf(to, from, span, "ms"), Loss{Text: "a slower consumer misses them"})
	}
	return losses
}

func (s *shift) limits(place int, word string) (from, to int64) {
	return s.from.limit(place, word), s.to.limit(place, word)
}

// topics names the first topics of the shift.
func (s *shift) topics() string {
	const most = 3
	var names []string
	for _, p := range s.partitions {
		names = append(names, p.Topic)
	}
	names = slices.Compact(names)
	if len(names) <= most {
		return strings.Join(names, ", ")
	}
	return strings.Join(names[:most], ", ") + " and " + shown.Count(len(names)-most, "more topic")
}

func span(ms int64) string { return shown.Seconds(float64(ms) / 1000) }

// insteadOf compares two limits. It gives the exact numbers if they are equal after rounding.
func insteadOf(to, from int64, format func(int64) string, unit string) string {
	switch {
	case from == unlimited:
		return format(to) + " instead of no limit"
	case format(to) == format(from):
		return fmt.Sprintf("%s instead of %s %s", shown.Number(to), shown.Number(from), unit)
	}
	return format(to) + " instead of " + format(from)
}

func uncounted(err error) Loss {
	return Loss{Text: "may delete records, which cannot be counted: " + firstLine(err), Records: true}
}

// older counts the records before the first one that is younger than ms. Brokers delete them segment by segment.
func (l lookup) older(ctx context.Context, in []admin.TopicPartition, ms int64) Loss {
	all, err := facts.Ranges(ctx, l.adm, admin.Latest, in)
	if err != nil {
		return uncounted(err)
	}
	old, err := facts.Before(ctx, l.adm, time.UnixMilli(l.now.UnixMilli()-ms), all)
	if err != nil {
		return uncounted(err)
	}
	n, total := facts.Total(old).N, facts.Total(all).N
	switch {
	case n == 0:
		return Loss{Text: "deletes no record now, and later each one at that age"}
	case n == total && n > 1:
		return Loss{Text: "deletes all " + shown.Count(n, "record"), Records: true}
	}
	return Loss{Text: "deletes " + shown.Number(n) + " of " + shown.Count(total, "record"), Records: true}
}

// beyond adds up the bytes by which the partitions exceed a size.
func (l lookup) beyond(ctx context.Context, in []admin.TopicPartition, size int64) Loss {
	dirs, err := l.adm.DescribeLogDirs(ctx)
	if err != nil {
		return uncounted(err)
	}
	largest := map[admin.TopicPartition]int64{}
	for _, dir := range dirs {
		for _, r := range dir.Replicas {
			largest[r.TopicPartition] = max(largest[r.TopicPartition], r.Bytes)
		}
	}
	var excess, total int64
	for _, p := range in {
		excess += max(0, largest[p]-size)
		total += largest[p]
	}
	if excess == 0 {
		return Loss{Text: "deletes no record now, and later the oldest ones beyond that size"}
	}
	amount := shown.Bytes(excess) + " of " + shown.Bytes(total)
	return Loss{Text: "deletes the oldest records, up to " + amount, Records: true}
}

func (l lookup) compacted(ctx context.Context, in []admin.TopicPartition) Loss {
	all, err := facts.Ranges(ctx, l.adm, admin.Latest, in)
	total := facts.Total(all).N
	switch {
	case err != nil:
		return uncounted(err)
	case total == 0:
		return Loss{Text: "deletes no record now, and later all but the newest of each key"}
	}
	return Loss{Text: "keeps only the newest of each key, among " + shown.Count(total, "record"), Records: true}
}
