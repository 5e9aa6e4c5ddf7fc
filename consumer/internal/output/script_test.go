package output

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ottla-kafka/ottla/client/seam/aside"
	"github.com/ottla-kafka/ottla/consumer/internal/machine"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// player runs the scripts in testdata. An indented line is the output of the command before it. Each Output has 1,000
// bytes of payload, and is shown as the offset of its input.
type player struct {
	Partition
	limit  Limit
	window Window

	unfinished uint64
	oneRound   int64

	sessionRoom   int64
	sessionGrowth float64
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
			if words := strings.Fields(line); len(words) > 0 && words[0] != "#" {
				if result := p.command(t, words); result != nil {
					fmt.Fprintf(&out, "    %v\n", result)
				}
			}
		}
		return out.String()
	})
}

func millis(n int64) time.Duration { return time.Duration(n) * time.Millisecond }

func listOf(n []int64) *aside.List {
	list := &aside.List{Start: n[0], End: n[1]}
	for _, offset := range n[2:] {
		list.Entries = append(list.Entries, aside.Entry{Offset: offset})
	}
	return list
}

// describe names the inputs whose output is not committed, according to an offset and its list.
func describe(offset int64, list *aside.List) string {
	if list == nil {
		return fmt.Sprintf("uncommitted: all from %d", offset)
	}
	var unfinished []int64
	for _, e := range list.Entries {
		unfinished = append(unfinished, e.Offset)
	}
	return fmt.Sprintf("uncommitted: %v and all from %d; marked: %t", unfinished, list.End, list.Transactional)
}

func offsetsOf(list []*Output) (offsets []int64) {
	for _, o := range list {
		offsets = append(offsets, o.Input())
	}
	return offsets
}

func (p *player) command(t *testing.T, words []string) any {
	var n []int64
	for _, word := range words {
		if number, err := strconv.ParseInt(word, 10, 64); err == nil {
			n = append(n, number)
		}
	}

	switch words[0] {
	case "finished": // a sequence number, and the offset if that differs
		o := &Output{}
		o.Add(&producer.Record{Value: make([]byte, 1000)})
		o.Next.Offset = n[len(n)-1] + 1
		p.Add(time.Time{}, uint64(n[0]), o)
	case "first-unfinished":
		p.unfinished = uint64(n[0])
		p.Advance(p.unfinished)
	case "sets-aside":
		p.Begin(Start{Seals: true})
	case "inherits": // a list as for seal
		list := listOf(n)
		list.Transactional = true
		p.Begin(Start{List: list, Refused: slices.Contains(words, "refused")})
	case "seal": // the room; the start and the end of the list, and its unfinished records
		now := Progress{Done: machine.Position{Offset: int64(p.unfinished)}, Unfinished: p.unfinished}
		if len(n) > 1 {
			now.List = listOf(n[1:])
		}
		p.Seal(now, int(n[0]))
	case "rejected":
		p.Reject(n[0], errRejected)
	case "dead-letter":
		p.Replace(p.Rejected(), &Output{Letter: true})
	case "accepted":
		p.Accepted()
	case "quick": // the offsets of calls whose output is merged
		for _, offset := range n {
			o := &Output{Next: machine.Position{Offset: offset + 1}}
			o.Add(&producer.Record{Value: make([]byte, 1000)})
			p.Append(o)
		}
	case "limit":
		p.limit = Limit{Bytes: n[0], Partitions: n[1], Held: n[2], Ready: n[3], Window: p.window.Bytes()}
	case "wrote": // four fifths of the bytes are payload
		n = append(n, 0, 0) // the time of the end, and the throttle
		took := Timing{Writing: millis(n[1]), Ending: millis(n[2]), Throttle: millis(n[3]), Growth: p.sessionGrowth}
		if p.oneRound > 0 {
			took.Payload = n[0] * 4 / 5
			took.Rounds = float64(took.Payload) / float64(p.oneRound)
		}
		p.window.Committed(n[0], took, 3*time.Second, cmp.Or(p.sessionRoom, 1<<30))
		return fmt.Sprint("room: ", p.window.Room())
	case "one-round": // how much payload makes a full request for the busiest leader
		p.oneRound = n[0]
	case "session-room":
		p.sessionRoom = n[0]
	case "session-growth":
		p.sessionGrowth = float64(n[0])
	case "window?":
		return fmt.Sprintf("%d bytes; room during a stop: %d", p.window.Bytes(), p.window.LastRoom())
	case "take":
		taken, _ := p.Take(n[0])
		return offsetsOf(taken)
	case "committed":
		p.Committed()
	case "aborted":
		return fmt.Sprint("kept: ", p.Aborted())
	case "seek":
		return fmt.Sprint("dropped: ", offsetsOf(p.DropAhead()))
	case "lost":
		return fmt.Sprint("dropped: ", offsetsOf(p.DropAll()))

	case "offset?":
		last := p.taken[len(p.taken)-1]
		return describe(last.Next.Offset, last.List.From(last.Next.Offset))
	case "memory?":
		return fmt.Sprintf("%+v", p.Use())
	case "uncommitted?":
		return p.Uncommitted(machine.Position{Offset: n[0]}).Offset
	case "urgent?":
		return p.Urgent(p.limit)
	case "starts?":
		if before := p.StartsBefore(p.limit); before != All {
			return fmt.Sprint("before ", before)
		}
		return "all"
	default:
		t.Fatalf("unknown command %q", words[0])
	}
	return nil
}
