// Package watch polls a cluster and records how it changes. All pages show the same State, so the load on the cluster
// does not grow with the number of browsers.
//
// Five goroutines poll: topics and offsets, the KRaft quorum, groups, the schema registry, and sizes on disk. They run
// only while pages use the state. Each publishes a new, immutable State under the Watcher's mutex.
package watch

import (
	"context"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/seam"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/facts"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/records"
)

// idleTimeout is how long polling continues after the last call of Look or Fresh. After a pause, the watcher
// measures waits and growth again from the start, but remembers how often each group commits.
const idleTimeout = 10 * time.Minute

// Watcher polls a cluster and holds its State. It is safe for concurrent use.
type Watcher struct {
	source      records.Source
	ofQuorum    *client.Client // without a controller a broker holds DescribeQuorum, and all requests after it on that connection
	fence       *Fence         // of both clients
	prefer      func() int32   // the broker with the newest metadata; 0 if unknown
	loops       []*loop
	stop        context.CancelFunc
	ended       sync.WaitGroup
	focus       atomic.Value      // the group id from Focus
	sizesWanted atomic.Bool       // a page has shown sizes since their last poll
	causes      facts.CauseFinder // only pollGroups uses it
	listed      time.Time         // likewise; when it last got a whole list of the groups

	mu      sync.Mutex // also guards the fields of each loop
	state   *State
	changed wait.Signal
	looked  time.Time
}

// loop is the goroutine for one kind of poll. Each kind has its own, so a slow coordinator or registry does not delay a
// change of leaders.
type loop struct {
	poll        func(context.Context) (pause time.Duration)
	wake        chan struct{}
	begun, done int           // counts of polls
	took        time.Duration // duration of the last poll
	asleep      bool
	large       bool // the cluster is so large that the loop pauses for over 3 s
}

// New returns a watcher. It sends no request before the first call of Look or Fresh.
func New(source records.Source, ofQuorum *client.Client, fence *Fence, prefer func() int32) *Watcher {
	ctx, stop := context.WithCancel(context.Background())
	w := &Watcher{source: source, ofQuorum: ofQuorum, fence: fence, prefer: prefer, stop: stop, state: &State{}}
	for _, poll := range []func(context.Context) time.Duration{w.pollCluster, w.pollQuorum, w.pollGroups, w.pollRegistry, w.pollSizes} {
		l := &loop{poll: poll, wake: make(chan struct{}, 1), asleep: true}
		w.loops = append(w.loops, l)
		w.ended.Go(func() { w.run(ctx, l) }) // Stop ends it
	}
	return w
}

// Stop ends the loops and waits for them.
func (w *Watcher) Stop() {
	w.stop()
	w.ended.Wait()
}

func (w *Watcher) run(ctx context.Context, l *loop) {
	var again <-chan time.Time
	for {
		select {
		case <-ctx.Done():
			return
		case <-l.wake:
		case <-again:
		}
		w.mu.Lock()
		l.begun, l.asleep = l.begun+1, false
		w.mu.Unlock()
		start := time.Now()
		pause := l.poll(ctx)
		again = time.After(pause)
		w.update(func(*State) {
			l.done = l.begun
			l.took = time.Since(start)
			l.large = pause > 3*time.Second
			if time.Since(w.looked) > idleTimeout {
				l.asleep = true
				l.took = 0
				l.large = false
				again = nil
			}
		})
	}
}

func (l *loop) wakeUp() {
	select {
	case l.wake <- struct{}{}:
	default:
	}
}

// update replaces the state by a changed copy.
func (w *Watcher) update(change func(*State)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	next := *w.state
	change(&next)
	w.state = &next
	w.changed.Notify()
}

// known returns the state. Unlike Look, it does not keep the loops running.
func (w *Watcher) known() *State {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.state
}

// awaitTopics is known, but waits for the first poll of the topics. Without them a partial lag would seem whole.
func (w *Watcher) awaitTopics(ctx context.Context) *State {
	w.mu.Lock()
	defer w.mu.Unlock()
	for w.state.At.IsZero() && w.state.Problem == "" {
		if w.changed.Wait(ctx, &w.mu) != nil {
			break
		}
	}
	return w.state
}

// Look returns the current state, and keeps the loops running.
func (w *Watcher) Look() *State {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.looked = time.Now()
	for _, l := range w.loops {
		if l.asleep {
			l.wakeUp()
		}
	}
	return w.state
}

// Fresh polls now, and waits for the results up to timeout. It skips loops whose last poll took longer than that. With
// a timeout below a second it also skips large ones. Only the very first list of topics is awaited as long as ctx
// allows.
func (w *Watcher) Fresh(ctx context.Context, timeout time.Duration) *State {
	wanted := map[*loop]int{}
	w.mu.Lock()
	w.looked = time.Now()
	for _, l := range w.loops {
		if l.took <= timeout && (!l.large || timeout >= time.Second) {
			wanted[l] = l.begun + 1
			l.wakeUp()
		}
	}
	w.mu.Unlock()
	for over := time.After(timeout); ; {
		w.mu.Lock()
		s, changed := w.state, w.changed.Next()
		waiting := slices.ContainsFunc(w.loops, func(l *loop) bool { return l.done < wanted[l] })
		w.mu.Unlock()
		if !waiting && (!s.At.IsZero() || s.Problem != "") {
			return s
		}
		select {
		case <-changed:
		case <-over:
			clear(wanted)
		case <-ctx.Done():
			return s
		}
	}
}

// Focus names the group whose lag in seconds is computed first. With many groups, the others take several polls.
func (w *Watcher) Focus(group string) { w.focus.Store(group) }

// Note adds an event that polling cannot see, such as the use of a fault button.
func (w *Watcher) Note(e Event) { w.update(func(s *State) { s.Events = remember(s.Events, e) }) }

func (w *Watcher) pollRegistry(ctx context.Context) time.Duration {
	if w.source.Registry == nil {
		return idleTimeout
	}
	all, err := w.source.Registry.Subjects(ctx)
	for i := range all {
		all[i].Schema, all[i].Type = "", all[i].Kind()
	}
	slices.SortFunc(all, func(a, b seam.Version) int { return strings.Compare(a.Subject, b.Subject) })
	w.update(func(s *State) {
		s.RegistryProblem = problem(err)
		if err == nil {
			s.Subjects = all
		}
	})
	return 3 * pace(len(all), 100)
}

// pace returns the pause between polls: a second, plus one for each perSecond things. So a large cluster is polled less
// often.
func pace(things, perSecond int) time.Duration {
	return time.Duration(1+things/perSecond) * time.Second
}

// problem returns the first line of an error, or "".
func problem(err error) string {
	if err == nil {
		return ""
	}
	line, _, _ := strings.Cut(records.ErrorText(err), "\n")
	return line
}
