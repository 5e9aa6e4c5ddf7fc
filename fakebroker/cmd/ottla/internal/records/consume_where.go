package records

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker/internal/lazy"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/when"
)

// startPositions holds the start positions of -o.
type startPositions struct {
	kind   startKind
	n      int64
	at     time.Time
	single map[int32]int64 // offsets by partition, from -o P:N
}

type startKind uint8

const (
	atEnd startKind = iota
	atStart
	atOffset
	atLast // n records before the end
	atTime
)

// kcatTime matches the start of kcat's -o s@MS.
var kcatTime = lazy.Regexp(`^s@`)

// offsetHints are for values of -o that kcat and rpk have.
var offsetHints = map[string]string{
	"stored":    "use -g GROUP to start at the committed offsets",
	":end":      "use -e to stop at the end",
	"start:end": "use -e to read from the start to the end",
}

// where parses the values of -o. A value that names an output format sets c.Output.
func (c *ConsumeCmd) where(now time.Time) (p startPositions, err error) {
	if c.Exit {
		p.kind = atStart // from the end, -e would print nothing
	}
	if c.Count < 0 {
		return p, fmt.Errorf("-n %d: expected a number of records", c.Count)
	}
	general := ""
	for _, v := range c.Offset {
		v = strings.TrimSpace(v)
		switch v {
		case "json", "jsonl", "text":
			c.Output = v
			continue
		}
		v = kcatTime().ReplaceAllString(v, "@")
		if hint := offsetHints[v]; hint != "" {
			return p, fmt.Errorf("-o %s: %s", v, hint)
		}
		if partition, offset, ok := strings.Cut(v, ":"); ok && !strings.HasPrefix(v, "@") {
			n, err1 := when.Int(partition, 32)
			at, err2 := when.Int(offset, 64)
			parsed := err1 == nil && err2 == nil
			if !parsed || n < 0 || at < 0 {
				return p, fmt.Errorf("-o %s: expected PARTITION:OFFSET, such as 0:42", v)
			}
			if p.single == nil {
				p.single = map[int32]int64{}
			}
			p.single[int32(n)] = at
			continue
		}
		if general != "" && general != v {
			return p, fmt.Errorf("-o %s and -o %s: use only one of them", general, v)
		}
		general = v
		if err := p.parse(v, now); err != nil {
			return p, err
		}
	}
	if p.single != nil && general != "" {
		return p, fmt.Errorf("-o %s does not work together with -o PARTITION:OFFSET", general)
	}
	return p, nil
}

// parse reads a start position that applies to all partitions.
func (p *startPositions) parse(v string, now time.Time) (err error) {
	switch word := strings.ToLower(v); {
	case word == "start" || word == "beginning" || word == "earliest" || word == "oldest":
		p.kind = atStart
	case word == "end" || word == "latest" || word == "newest":
		p.kind = atEnd
	case strings.HasPrefix(v, "@"):
		p.kind = atTime
		p.at, err = when.Time(v[1:], now)
		if err != nil {
			return fmt.Errorf("-o %s: %w", v, err)
		}
	default:
		n, err := when.Int(v, 64)
		if err != nil {
			return fmt.Errorf("-o %s: expected start, end, -N, N, @TIME, P:N, json or jsonl", v)
		}
		p.kind, p.n = atOffset, n
		if strings.HasPrefix(v, "-") {
			p.kind, p.n = atLast, -n
		}
	}
	return nil
}

// partitions returns the partitions of t that -p and -o P:N name, or all if they name none.
func (p *startPositions) partitions(t admin.Topic, only []int32) (list []admin.TopicPartition, err error) {
	wanted := slices.Concat(only, slices.Collect(maps.Keys(p.single)))
	slices.Sort(wanted)
	for _, n := range slices.Compact(wanted) {
		if n < 0 || int(n) >= len(t.Partitions) {
			return nil, fmt.Errorf("topic '%s' has partitions 0 to %d, but no partition %d", t.Name, len(t.Partitions)-1, n)
		}
		list = append(list, admin.TopicPartition{Topic: t.Name, Partition: n})
	}
	if len(wanted) == 0 {
		for _, partition := range t.Partitions {
			list = append(list, admin.TopicPartition{Topic: t.Name, Partition: partition.ID})
		}
	}
	return list, nil
}

// start returns the first offset to read. first and end bound the partition's log, and byTime is the offset for -o
// @TIME.
func (p *startPositions) start(tp admin.TopicPartition, first, end, byTime int64) (int64, error) {
	n, single := p.single[tp.Partition]
	switch {
	case single:
	case p.kind == atOffset:
		n = p.n
	case p.kind == atStart:
		return first, nil
	case p.kind == atLast:
		return max(first, end-p.n), nil
	case p.kind == atTime && byTime >= 0:
		return byTime, nil
	default:
		return end, nil
	}
	if n < first || n > end {
		return 0, fmt.Errorf("%v has offsets %d to %d, not %d: use -o start, -o end or one of these offsets", tp, first, end, n)
	}
	return n, nil
}
