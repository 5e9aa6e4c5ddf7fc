package quorum

import (
	"bufio"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/sim/clockwork"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// TestStories runs the scripts in testdata: each line that starts with a letter is a command, the lines after it are what came
// of it, with the seconds since the beginning. OTTLA_UPDATE=1 go test writes them anew. All invariants hold
// throughout.
//
//	voters N [observers N] [static]      a new quorum; the nodes have ids from 1 on
//	wait DURATION
//	write N                              the leader appends N batches, and time passes until they are committed
//	load DURATION                        from now on it appends one that often
//	kill ID ...   start ID ...           end processes, start them again
//	split ID ... | ID ...                nodes on different sides do not reach each other
//	cut FROM TO                          nothing arrives any more on this way
//	heal                                 everybody reaches everybody
//	timeout ID SHARE ...                 the next election timeouts of a node, 0 shortest, 1 longest
//	checkpoint ID                        the node replaces its log by a checkpoint
//	disk ID                              the node has a new, empty disk
//	add ID   remove ID                   an administrator changes the voters
//	show
//	settled                              waits until everybody has everything
func TestStories(t *testing.T) { wiretest.Stories(t, play) }

func play(t *testing.T, text string) string {
	var out strings.Builder
	var w *world
	for lines := bufio.NewScanner(strings.NewReader(text)); lines.Scan(); {
		line := lines.Text()
		if strings.HasPrefix(line, "  ") {
			continue // what it printed last time
		}
		out.WriteString(line + "\n")
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		words := strings.Fields(line)
		if words[0] == "voters" {
			w = newWorld(clockwork.New(0))
			w.net.Min, w.net.Max = time.Millisecond, time.Millisecond
			w.Log = func(_ string, args ...any) {
				if what := args[1].(string); !strings.Contains(what, "appends offset") {
					fmt.Fprintf(&out, "  %.3f %s\n", args[0], what)
				}
			}
			w.calm = true
			observers := 0
			if len(words) > 2 && words[2] == "observers" {
				observers = number(t, words[3])
			}
			w.begin(number(t, words[1]), observers, words[len(words)-1] != "static")
			for _, n := range w.nodes {
				n.start()
			}
			continue
		}
		w.command(t, &out, words)
	}
	return out.String()
}

func number(t *testing.T, word string) int {
	n, err := strconv.Atoi(word)
	require.NoError(t, err)
	return n
}

func (w *world) command(t *testing.T, out *strings.Builder, words []string) {
	each := func(do func(n *node)) {
		for _, word := range words[1:] {
			do(w.node(int32(number(t, word))))
		}
	}
	one := func() *node { return w.node(int32(number(t, words[1]))) }
	duration := func() time.Duration {
		d, err := time.ParseDuration(words[1])
		require.NoError(t, err)
		return d
	}
	switch words[0] {
	case "wait":
		w.run(duration())
	case "load":
		w.traffic(duration())
	case "write":
		for range number(t, words[1]) {
			require.True(t, w.write(), "somebody leads")
		}
		l := w.leader()
		w.until(time.Second, "committed", func() bool { return l.m.HighWatermark() == l.m.Log().End })
		fmt.Fprintf(out, "  %d offsets are committed\n", l.m.HighWatermark())
	case "kill":
		each((*node).crash)
	case "start":
		each((*node).start)
	case "split":
		side, one := map[int32]bool{}, true
		for _, word := range words[1:] {
			if one = one && word != "|"; one {
				side[int32(number(t, word))] = true
			}
		}
		for _, a := range w.nodes {
			for _, b := range w.nodes {
				if side[a.id] != side[b.id] {
					w.net.Cut(a.id, b.id)
				}
			}
		}
	case "cut":
		w.net.Cut(int32(number(t, words[1])), int32(number(t, words[2])))
	case "heal":
		w.net.Heal()
	case "timeout":
		n := one()
		for _, word := range words[2:] {
			share, err := strconv.ParseFloat(word, 64)
			require.NoError(t, err)
			n.next = append(n.next, share)
		}
	case "checkpoint":
		one().checkpoint(true)
	case "disk":
		one().replaceDisk()
		one().start()
	case "add":
		w.addVoter(one())
		w.run(100 * time.Millisecond)
	case "remove":
		w.removeVoter(one())
		w.run(100 * time.Millisecond)
	case "show":
		for line := range strings.Lines(w.describe()) {
			out.WriteString("  " + line)
		}
	case "settled":
		w.until(30*time.Second, "everybody has everything", w.settled)
		fmt.Fprintf(out, "  %.3f everybody has %d offsets, leader %d\n", w.Now.Sub(clockwork.Epoch).Seconds(), w.leader().m.Log().End, w.leader().id)
	default:
		t.Fatalf("unknown command %q", words[0])
	}
}
