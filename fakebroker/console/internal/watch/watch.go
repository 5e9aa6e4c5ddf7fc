// Package watch asks a cluster again and again, and remembers how it changes. All pages show the same State, so the load on the cluster
// does not grow with the number of browsers.
//
//	watch.go    the loops that ask, while somebody looks
//	state.go    what is known
//	cluster.go  asking for brokers, topics and offsets
//	quorum.go   asking for the controllers
//	groups.go   asking for groups and their lag
//	fence.go    no requests to brokers that the cluster has dropped
//	flow.go     when offsets have moved: rates, and lag as a time
//	events.go   the difference between two answers, in words
package watch

import (
	"context"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/console/internal/records"
	"github.com/ottla-kafka/ottla/fakebroker/registry/seam"
)

// idleTimeout is how long the loops go on after the last look.
const idleTimeout = 10 * time.Minute

// Watcher holds the State of a cluster. Any goroutine may use it.
type Watcher struct {
	source records.Source
	fence  *Fence       // of the source's client
	prefer func() int32 // the broker with the newest metadata; 0 if unknown
	loops  []*loop
	stop   context.CancelFunc
	ended  sync.WaitGroup
	focus  atomic.Value // the id of a group

	mu      sync.Mutex // also for the fields of loops
	state   *State
	changed chan struct{} // closed at each change
	looked  time.Time
}

// loop asks one kind of question. Each kind has its own, so that a slow coordinator or registry does not hide a change of leaders.
type loop struct {
	poll        func(context.Context) (pause time.Duration)
	wake        chan struct{}
	begun, done int           // rounds
	took        time.Duration // the last round
	asleep      bool
	large       bool // its answers are so large that it pauses for some seconds
}

// New returns a watcher. It sends no request before the first look.
func New(source records.Source, fence *Fence, prefer func() int32) *Watcher {
	ctx, stop := context.WithCancel(context.Background())
	w := &Watcher{source: source, fence: fence, prefer: prefer, stop: stop, state: &State{}, changed: make(chan struct{})}
	for _, poll := range []func(context.Context) time.Duration{w.pollCluster, w.pollQuorum, w.pollGroups, w.pollRegistry} {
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
			if l.done, l.took, l.large = l.begun, time.Since(start), pause > 3*time.Second; time.Since(w.looked) > idleTimeout {
				l.asleep, l.took, l.large, again = true, 0, false, nil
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
	close(w.changed)
	w.state, w.changed = &next, make(chan struct{})
}

// known returns the state, and does not count as a look.
func (w *Watcher) known() *State {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.state
}

// Look returns the state as it is, and keeps the loops running.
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

// Fresh asks the cluster now, and waits for the answers at most for patience. It leaves out questions that took longer the last time.
// With less than a second it also leaves out large ones. Only the very first list of topics is awaited as long as ctx allows.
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
		s, changed := w.state, w.changed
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

// Focus names the group whose lag in seconds is found first. With many groups the others take some rounds.
func (w *Watcher) Focus(group string) { w.focus.Store(group) }

// Note adds an event that the cluster cannot tell, such as a click.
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
		if s.RegistryProblem = problem(err); err == nil {
			s.Subjects = all
		}
	})
	return 3 * pace(len(all), 100)
}

// pace is a second, and another one for each so many things: a large cluster is asked less often.
func pace(things, perSecond int) time.Duration {
	return time.Duration(1+things/perSecond) * time.Second
}

// problem returns the first line of an error, or "".
func problem(err error) string {
	if err == nil {
		return ""
	}
	line, _, _ := strings.Cut(err.Error(), "\n")
	return line
}
