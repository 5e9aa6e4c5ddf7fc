package commits

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// player runs the scripts in testdata. An indented line is the output of the command before it.
type player struct {
	Partition
	now      time.Time
	progress Progress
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
				out.WriteString(p.command(t, words))
			}
		}
		return out.String()
	})
}

func show(c Commit) string {
	if c.Reason == None {
		return "    nothing\n"
	}
	return "    " + strings.TrimSpace(fmt.Sprint(c.Reason, " ", c.Offset.At, " ", c.Offset.Metadata)) + "\n"
}

func (p *player) command(t *testing.T, words []string) string {
	has := func(word string) bool { return slices.Contains(words[1:], word) }
	n, _ := strconv.ParseInt(words[min(1, len(words)-1)], 10, 64) // zero for a command without a number
	at := Position{Offset: n}

	switch words[0] {
	case "new":
		p.Partition = New(Settings{Member: has("member"), AutoCommit: has("auto"), ReadOnly: has("read-only"), StartMoves: has("latest")})
	case "started":
		p.Started(OffsetOf(at))
		p.progress = Progress{Done: at, DoneOrConfirmed: at, Read: at}
	case "read":
		p.Delivered()
		p.progress.Read = at
	case "read-again-from":
		p.Buffered(n, p.progress.Read.Offset)
	case "done":
		p.progress.Done, p.progress.DoneOrConfirmed = at, at
	case "confirm":
		p.Confirm(at)
	case "by-hand":
		p.progress.ByHand = true
	case "requested":
		p.Requested(at)
	case "chosen":
		p.Chosen()
	case "stored":
		p.Stored(OffsetOf(at), func() Progress { return p.progress })
	case "no-response":
		p.Doubt(p.now, n)
	case "transaction":
		p.StoredByTransaction(OffsetOf(at))
	case "minutes":
		p.now = p.now.Add(time.Duration(n) * time.Minute)

	case "start?":
		return fmt.Sprintf("    %q\n", p.settings.AtStart(has("found")))
	case "automatic?":
		return show(p.Automatic(p.progress))
	case "rest?":
		return show(p.Rest(p.progress))
	case "final?":
		return show(p.Final(p.progress))
	case "output-before?":
		return show(p.InTransaction(p.progress, Taken{Next: at, UpToDone: has("whole")}))
	case "without-output?":
		return show(p.InTransaction(p.progress, Taken{Next: nowhere, UpToDone: has("whole")}))
	case "restart?":
		from, _ := p.RestartAt(p.now, Restart{From: p.progress.Done, Sent: -1, Chosen: has("chosen")}, OffsetOf(at))
		return fmt.Sprintf("    %d\n", from.Offset)
	case "replaced?":
		c, _ := p.Replaced(wire.UUID{1})
		return show(c)
	case "lookup?":
		if !p.BeginLookup() {
			return "    no lookup\n"
		}
		return show(p.AfterLookup(p.now, Lookup{Found: OffsetOf(at), Reading: true, Owned: true, InTransaction: has("in-transaction")}))
	default:
		t.Fatalf("unknown command %q", words[0])
	}
	return ""
}
