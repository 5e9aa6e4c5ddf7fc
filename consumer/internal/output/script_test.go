package output

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ottla-kafka/ottla/consumer/machine"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// player runs the scripts in testdata. An indented line is the output of the command before it. Each Output has 1,000
// bytes of payload, and is shown as the offset of its input.
type player struct {
	Partition
	limit  Limit
	window Window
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

func offsetsOf(list []*Output) (offsets []int64) {
	for _, o := range list {
		offsets = append(offsets, o.Next.Offset-1)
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
		p.Advance(uint64(n[0]))
	case "limit":
		p.limit = Limit{Bytes: n[0], Partitions: n[1], Held: n[2], Ready: n[3], Window: p.window.Bytes()}
	case "wrote":
		p.window.Committed(n[0], time.Duration(n[1])*time.Millisecond, 3*time.Second)
		return fmt.Sprint("room: ", p.window.Room())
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
