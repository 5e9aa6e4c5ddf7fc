//go:build explore

package crowd

import (
	"flag"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

var duration = flag.Duration("for", 0, "how long each crowd runs; without it, none does")

// A life that takes this long hangs.
const hangsAfter = time.Minute

// A crowd makes the values of one life, and returns them with their tables.
type crowd struct {
	name    string
	prepare func(w *world) // runs once for each cluster; may be nil
	start   func(l *life) []subject
}

var crowds = []crowd{
	{"client", nil, startClient},
	{"producer", nil, startProducer},
	{"assigned", fillTopics, startAssigned},
	{"subscribed", fillTopics, startSubscribed},
	{"group", fillTopics, startGroup},
	{"share", fillTopics, startShare},
	{"table", fillTopics, startTable},
	{"member", nil, startMember},
	{"share-member", nil, startShareMember},
	{"streams-member", nil, startStreamsMember},
	{"session", fillTopics, startSession},
	{"writer", nil, startWriter},
	{"journal", fillTopics, startJournal},
	{"stream", fillTopics, startStream},
	{"serde", startRegistry, startSerde},
	{"admin", fillTopics, startAdmin},
	{"cluster", nil, startCluster},
}

// worldTime is how long a cluster is used. Records and groups pile up in it.
const worldTime = 3 * time.Second

func TestCrowds(t *testing.T) {
	if *duration == 0 {
		t.Skip("no seed repeats a crowd, so it runs only with -for, as in the part crowds")
	}

	// With more threads than cores, the operating system stops goroutines between any two instructions.
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(max(8, 2*runtime.NumCPU())))
	for _, c := range crowds {
		t.Run(c.name, func(t *testing.T) {
			var all tally
			for left := *duration; left > 0 && !t.Failed(); left -= worldTime {
				t.Run("world", func(t *testing.T) {
					w := newWorld(t, c)
					w.tally = &all
					w.run(c, min(left, worldTime))
				})
			}
			t.Log(&all)
		})
	}
}

// run runs one life after the other, and then checks what they have left.
func (w *world) run(c crowd, d time.Duration) {
	defer interrupt()()
	for end := time.Now().Add(d); time.Now().Before(end) && !w.t.Failed(); {
		began := time.Now()
		over := make(chan struct{})
		go func() { // a panic here ends the process at once, without the test's cleanups, which might hang
			w.newLife().live(c)
			close(over)
		}()
		select {
		case <-over:
		case <-time.After(hangsAfter):
			reportHang(c)
			os.Exit(1)
		}
		w.tally.lives++
		w.tally.slowest = max(w.tally.slowest, time.Since(began))
	}
	w.checkLeaks()
	w.checkLedger()
}

// reportHang prints all stacks. The life's own comes again at the end, because a CI system may show only the last lines.
func reportHang(c crowd) {
	fmt.Fprintln(os.Stderr, stacks())
	for _, stack := range goroutines() {
		if strings.Contains(stack, "(*life).live(") {
			fmt.Fprintln(os.Stderr, stack)
		}
	}
	fmt.Fprintf(os.Stderr, "a life of the crowd %s hangs, or a callback has not run\n", c.name)
}

// interrupt stops the world again and again. That preempts the running goroutines wherever they are, and others run
// first. Without it, a busy machine runs each goroutine from one wait to the next, and hides most faults.
func interrupt() (stop func()) {
	var stopped atomic.Bool
	var running sync.WaitGroup
	running.Go(func() {
		var stats runtime.MemStats
		for !stopped.Load() {
			runtime.ReadMemStats(&stats)
			time.Sleep(moment(2 * time.Millisecond))
		}
	})
	return func() {
		stopped.Store(true)
		running.Wait()
	}
}

// A tally counts what a crowd has done, to show how far it gets.
type tally struct {
	lives   int
	slowest time.Duration
	calls   sync.Map // of *results, by name
}

type results struct{ all, good atomic.Int64 }

func (t *tally) note(name string, err error) {
	entry, ok := t.calls.Load(name)
	if !ok {
		entry, _ = t.calls.LoadOrStore(name, &results{})
	}
	r := entry.(*results)
	r.all.Add(1)
	if err == nil {
		r.good.Add(1)
	}
}

func (t *tally) String() string {
	var all, good int64
	var never []string
	for name, entry := range t.calls.Range {
		r := entry.(*results)
		all += r.all.Load()
		good += r.good.Load()
		if r.good.Load() == 0 {
			never = append(never, name.(string))
		}
	}
	slices.Sort(never)
	return fmt.Sprintf("%d lives, the slowest %s; %d calls, %d without an error; always an error: %s",
		t.lives, t.slowest.Round(time.Millisecond), all, good, strings.Join(never, ", "))
}
