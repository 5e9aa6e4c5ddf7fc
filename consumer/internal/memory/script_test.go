package memory

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"testing"

	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// player runs the scripts in testdata. A line has settings such as client=20M, which stay, and may end with a question.
// An indented line is the output of the line before it.
type player struct {
	State
	partition        Partition
	partitions, slow int64 // slow is the number of other topics, each with a backlog in memory
	inBatch          bool
}

func TestScripts(t *testing.T) {
	wiretest.Stories(t, func(t *testing.T, script string) string {
		var p player
		var out strings.Builder
		for line := range strings.Lines(script) {
			if strings.HasPrefix(line, " ") {
				continue
			}
			out.WriteString(line)
			if strings.HasPrefix(line, "#") {
				continue
			}
			for word := range strings.FieldsSeq(line) {
				if strings.HasSuffix(word, "?") {
					fmt.Fprintf(&out, "    %s\n", p.ask(t, word))
				} else {
					p.set(t, word)
				}
			}
		}
		return out.String()
	})
}

func (p *player) set(t *testing.T, word string) {
	part := &p.partition
	numbers := map[string]*int64{"budget": &p.Budget, "client": &p.Client, "own": &p.Own, "decoded": &p.Decoded,
		"max-bytes": &p.MaxBytes, "min-bytes": &p.MinBytes, "ahead": &p.Ahead, "fetched": &p.Fetched,
		"partitions": &p.partitions, "slow-topics": &p.slow, "unread": &part.Unread, "record-bytes": &part.RecordBytes,
		"unfinished": &part.Unfinished, "runnable": &part.Runnable, "topic-ready": &part.Topic.Ready, "topic-held": &part.Topic.Held}
	flags := map[string]*bool{"busy": &p.Busy, "has-work": &p.HasWork, "idle": &p.Idle, "took-turns": &p.TookTurns,
		"stands-in": &p.StandsIn, "first-fetch-due": &p.FirstFetchDue, "in-batch": &p.inBatch}
	demands := map[string]Demand{"unlimited": Unlimited, "hungry": Hungry, "saturated": Saturated}

	name, value, _ := strings.Cut(word, "=")
	digits, mega := strings.CutSuffix(value, "M")
	n, err := strconv.ParseInt(digits, 10, 64)
	if mega {
		n *= mib
	}
	demand, isDemand := demands[word]
	switch flag := flags[strings.TrimPrefix(word, "-")]; {
	case isDemand:
		p.Demand = demand
	case flag != nil:
		*flag = word[0] != '-'
	case numbers[name] != nil && err == nil:
		*numbers[name] = n
	default:
		t.Fatalf("unknown setting %q", word)
	}
}

func (p *player) ask(t *testing.T, question string) string {
	p.Several = p.slow > 0
	d := Decide(p.State)
	topics := Topics{Use: p.Use, Ahead: p.Ahead, Partitions: int(p.partitions)}
	p.partition.Topic.Holds = topics.Holds(p.partition.Topic.Held)
	topics.Add(p.partition.Topic)
	for range p.slow {
		topics.Add(backlog)
	}

	switch question {
	case "plan?":
		return showPlan(d)
	case "planned?":
		return []string{Park: "park", Send: "send", Replan: "plan again"}[d.Planned]
	case "pressure?":
		return []string{None: "none", Tight: "tight", Short: "short"}[d.Pressure]
	case "decompress?":
		return fmt.Sprintf("at most %s, and %s more now", show(d.DecompressAhead), show(d.DecompressNow))
	case "fetch?":
		return fmt.Sprint(topics.MayFetch(d, p.partition))
	case "decode?":
		return fmt.Sprint(topics.MayDecode(d.Pressure, p.partition, p.inBatch))
	}
	t.Fatalf("unknown question %q", question)
	return ""
}

func showPlan(d Decision) string {
	switch {
	case d.FirstFetch:
		return "only small fetches, the first of a topic first"
	case d.OnlySmall:
		return "only small fetches"
	case d.TakesTurns:
		return fmt.Sprintf("turns of %s, with room for %s", show(d.Turn), show(d.Room))
	}
	return "usual fetches"
}

func show(bytes int64) string {
	if bytes == math.MaxInt64 {
		return "any number"
	}
	return fmt.Sprintf("%gM", float64(bytes)/mib)
}
