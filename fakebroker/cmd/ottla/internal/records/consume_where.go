package records

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/internal/lazy"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/datatypes"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/facts"
	browse "github.com/ottla-kafka/ottla/fakebroker/internal/tools/records"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/schemajson"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/shown"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/when"
)

// positions is the result of parsing -o and a selection.
type positions struct {
	kind   startKind
	n      int64
	at     time.Time
	single map[int32]int64 // offsets by partition, from -o P:N
	flag   string          // the other -o, with a time that does not move; may be empty

	only        []int32
	untilTime   time.Time
	untilOffset *uint64
	filter      browse.Filter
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

// selection holds the flags with which consume and copy choose records, besides -o.
type selection struct {
	Partition []int32 `short:"p" aliases:"partitions" help:"Read only these partitions."`
	Until     string  `placeholder:"WHERE" help:"Stop before this offset of each partition, or at its first record of @TIME or later."`
	Filter    string  `placeholder:"TEXT" help:"Take only records that match, as in the console: TEXT, key:4711, header:trace or 'total > 100'."`
	Key       string  `placeholder:"KEY" help:"Take only records with exactly this key: its text, its bytes as in '00 2a', or its JSON if it is decoded."`
}

// cutFormat returns the values of -o that are offsets. It sets format to one that is json, jsonl or the command's own.
func cutFormat(values []string, format *string, own string) (offsets []string) {
	for _, v := range values {
		switch word := strings.TrimSpace(v); word {
		case "json", "jsonl", own:
			*format = word
		default:
			offsets = append(offsets, v)
		}
	}
	return offsets
}

// spellKey gives --key the JSON in which the keys of the topics are shown, if those have one named type. Protobuf has
// two spellings of each field, and shows the default values too.
func (c *selection) spellKey(types *datatypes.Set, topics ...string) {
	t := types.Of(topics[0], schemajson.Key)
	differs := func(topic string) bool {
		other := types.Of(topic, schemajson.Key)
		return other == nil || other.Type() != t.Type()
	}
	if c.Key == "" || t == nil || slices.ContainsFunc(topics, differs) {
		return
	}

	data, err := t.Encode([]byte(c.Key))
	if err != nil { // it may still be the text of a key that does not fit the type
		return
	}
	if read, err := t.Read(data); err == nil {
		c.Key = string(compact(read.JSON))
	}
}

// parse reads the flags, and the values of -o. kind is the start without one.
func (c *selection) parse(offsets []string, kind startKind) (p positions, err error) {
	now := time.Now()
	p.kind = kind
	p.only = c.Partition
	p.filter, err = browse.ParseFilter(c.Filter)
	if err != nil {
		return p, fmt.Errorf("--filter: %w", err)
	}
	if c.Key != "" {
		p.filter = p.filter.WithKey(c.Key)
	}
	if at, isTime := strings.CutPrefix(c.Until, "@"); isTime {
		p.untilTime, err = when.Time(at, now)
	} else if c.Until != "" {
		p.untilOffset = new(uint64)
		*p.untilOffset, err = when.Uint(at, 63)
	}
	if err != nil {
		return p, fmt.Errorf("--until takes an offset or @TIME: %w", err)
	}

	general := ""
	for _, v := range offsets {
		v = strings.TrimSpace(v)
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
	if p.single != nil && general != "" && p.only == nil { // with -p, it is the start of those partitions
		return p, fmt.Errorf("-o %s does not work together with -o PARTITION:OFFSET", general)
	}
	return p, nil
}

// explainSearch says why a search has found nothing. Its error is about the records that it could not look into.
func explainSearch(io cli.Streams, s *browse.Search, decodeAdvice string) error {
	for _, line := range s.Unmet() {
		io.Notef("%s", line)
	}
	if blind := s.Blind(); blind != "" {
		return fmt.Errorf("%s. %s", blind, decodeAdvice)
	}
	return nil
}

// parse reads a start position that applies to all partitions.
func (p *positions) parse(v string, now time.Time) (err error) {
	p.flag = " -o " + v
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
		p.flag = " -o @" + p.at.UTC().Format(time.RFC3339Nano)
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

// flagsFor returns the flags that start these partitions as p does, also beside a -o P:N for others.
func (p *positions) flagsFor(list []admin.TopicPartition) (flags string) {
	for _, tp := range list {
		if n, single := p.single[tp.Partition]; single {
			flags += fmt.Sprintf(" -o %d:%d", tp.Partition, n)
		} else {
			flags += fmt.Sprintf(" -p %d", tp.Partition)
		}
	}
	if strings.Contains(flags, "-p") {
		flags += p.flag
	}
	return flags
}

// offsetFlags returns the flags that start partitions at their offsets.
func offsetFlags(offsets map[int32]int64) (flags string) {
	for _, partition := range slices.Sorted(maps.Keys(offsets)) {
		flags += fmt.Sprintf(" -o %d:%d", partition, offsets[partition])
	}
	return flags
}

// adviceFor says how to start at offsets that exist. With -o P:N, -o start would repeat the other partitions.
func (p *positions) adviceFor(logs []facts.Range) string {
	next := maps.Clone(p.single)
	var deleted int64
	for _, log := range logs {
		if n, single := next[log.Partition]; single && n < log.Start {
			deleted += log.Start - n
			next[log.Partition] = log.Start
		}
	}
	if deleted == 0 {
		return "use -o start, -o end or one of these offsets"
	}
	return fmt.Sprintf("the topic has lost %s. To continue after that, use%s", shown.Count(deleted, "offset"), offsetFlags(next))
}

// place returns the start, if a consumer can find it by itself.
func (p *positions) place() (_ consumer.Where, ok bool) {
	places := map[startKind]consumer.Where{atStart: consumer.Earliest,
		atEnd: consumer.Latest, atTime: consumer.At(p.at)}
	place, ok := places[p.kind]
	return place, ok && p.single == nil
}
