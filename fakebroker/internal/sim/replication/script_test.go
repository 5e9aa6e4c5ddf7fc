package replication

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
// throughout. There is one partition.
//
//	brokers N min N             a new cluster with a replica on each broker, and min.insync.replicas
//	wait DURATION
//	write N                     the leader appends N batches, and time passes until they are acknowledged
//	append ID N                 a broker that takes itself for the leader appends N batches
//	read ID                     what a consumer sees there
//	kill ID   start ID          end a process, start it again
//	power ID                    the power fails at a broker, which had synced nothing
//	cut FROM TO                 nothing arrives any more on this way; 0 is the controller
//	mend FROM TO                it does again
//	heal                        everybody reaches everybody
//	late FROM TO DURATION       the next packet on this way takes that long
//	deaf ID DURATION            a broker hears of no new metadata
//	lead ID                     the controller has that broker lead
//	move ID ...                 a reassignment to these brokers
//	show
//	settled                     waits until everybody is in sync and has everything
func TestStories(t *testing.T) {
	wiretest.Stories(t, func(t *testing.T, text string) string { return play(t, text, nil) })
}

func play(t *testing.T, text string, prepare func(w *world)) string {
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
		if words[0] == "brokers" {
			w = newWorld(clockwork.New(0))
			w.net.Min, w.net.Max = time.Millisecond, time.Millisecond
			w.Log = func(_ string, args ...any) {
				if what := args[1].(string); !strings.HasSuffix(what, " offsets") && !strings.HasSuffix(what, " starts") {
					fmt.Fprintf(&out, "  %.3f %s\n", args[0], what)
				}
			}
			w.calm, w.elr, w.menu.lagMax = true, true, 3*time.Second
			if prepare != nil {
				prepare(w)
			}
			n := int(number(t, words[1]))
			w.minISR = int(number(t, words[3]))
			w.begin(n, 1, n)
			w.run(20 * time.Millisecond)
			continue
		}
		w.command(t, &out, words)
	}
	return out.String()
}

func number(t *testing.T, word string) int32 {
	n, err := strconv.Atoi(word)
	require.NoError(t, err)
	return int32(n)
}

func (w *world) command(t *testing.T, out *strings.Builder, words []string) {
	duration := func(word string) time.Duration {
		d, err := time.ParseDuration(word)
		require.NoError(t, err)
		return d
	}
	p := w.ctl.parts[0]
	at := func(i int) *replica { return w.node(number(t, words[i])).replicas[0] }
	switch words[0] {
	case "wait":
		w.run(duration(words[1]))
	case "write":
		before := w.acknowledged
		for range number(t, words[1]) {
			require.True(t, w.node(p.Leader).replicas[0].produce(1))
		}
		w.until(5*time.Second, "acknowledged", func() bool { return w.acknowledged-before == int(number(t, words[1])) })
		fmt.Fprintf(out, "  %d offsets are acknowledged\n", w.node(p.Leader).replicas[0].log.high)
	case "append":
		for range number(t, words[2]) {
			require.True(t, at(1).produce(1))
		}
	case "read":
		r := at(1)
		w.checker.Read(r.key, r.n.id, r.log.high)
		fmt.Fprintf(out, "  %d offsets\n", r.log.high)
	case "kill":
		at(1).n.crash(true)
	case "power":
		at(1).log.synced = 0
		at(1).n.crash(false)
	case "start":
		at(1).n.start()
	case "cut":
		w.net.Cut(number(t, words[1]), number(t, words[2]))
	case "mend":
		w.net.Mend(number(t, words[1]), number(t, words[2]))
	case "heal":
		w.net.Heal()
	case "late":
		w.net.DelayNext(number(t, words[1]), number(t, words[2]), duration(words[3]))
	case "deaf":
		at(1).n.deafUntil = w.Now.Add(duration(words[2]))
	case "lead":
		require.True(t, w.ctl.prefer(p, number(t, words[1])))
	case "move":
		var target []int32
		for _, word := range words[1:] {
			target = append(target, number(t, word))
		}
		require.True(t, w.ctl.reassign(p, target))
	case "show":
		for line := range strings.Lines(w.describe()) {
			out.WriteString("  " + line)
		}
	case "settled":
		w.until(30*time.Second, "everybody has everything", w.settled)
		w.same()
		fmt.Fprintf(out, "  %.3f everybody has %d offsets, leader %d\n", w.Now.Sub(clockwork.Epoch).Seconds(), w.node(p.Leader).replicas[0].log.end, p.Leader)
	default:
		t.Fatalf("unknown command %q", words[0])
	}
}
