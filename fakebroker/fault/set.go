package fault

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// Point describes one request to the functions of OnArrival and OnAnswer.
type Point struct {
	Key      wire.Key
	ClientID string
	Broker   int32 // the broker that received the request
	// These return the names in the request. Call them only until your function returns. Nil means that there are none.
	Topics, Groups, TransactionalIDs func() []string
}

// Outcome is what happens to one request. The broker uses it; tests use the methods of Rule.
type Outcome struct {
	Delay     time.Duration
	Arrived   func()        // call it after the delay and before anything else
	Answered  func()        // call it before the response is sent
	Code      errcode.Code  // respond with it, unless it is None
	Drop      bool          // close the connection, apply nothing
	Lose      bool          // apply, then close the connection
	Hang      bool          // never respond
	Late      bool          // close the connection, and apply later:
	LateBy    time.Duration // after this time
	LateAfter int           // or, if positive, after so many further requests of the client

	topics []string
}

// IsZero reports whether no rule applies.
func (o *Outcome) IsZero() bool {
	return o.Delay == 0 && o.Arrived == nil && o.Answered == nil && o.Code == errcode.None && !o.Drop && !o.Lose && !o.Hang && !o.Late
}

// For returns the error code for the partitions of a topic.
func (o *Outcome) For(topic string) errcode.Code {
	if o.Code == errcode.None || (len(o.topics) > 0 && !slices.Contains(o.topics, topic)) {
		return errcode.None
	}
	return o.Code
}

// Set holds the rules of one broker. The broker uses it; tests use Cluster.Inject.
type Set struct {
	active atomic.Int64

	mu    sync.Mutex
	rules []*Injection
}

// Injection is a rule that was injected.
type Injection struct {
	set  *Set
	rule Rule

	seen    int           // matching requests
	hits    int           // those that the rule has applied to
	changed chan struct{} // closed and renewed at each hit
}

// Add adds a rule after the others.
func (s *Set) Add(r Rule) *Injection {
	in := &Injection{set: s, rule: r, changed: make(chan struct{})}
	s.mu.Lock()
	s.rules = append(s.rules, in)
	s.mu.Unlock()
	s.active.Add(1)
	return in
}

// Active reports whether there are rules.
func (s *Set) Active() bool { return s.active.Load() > 0 }

// Match counts a request and returns what happens to it.
func (s *Set) Match(p Point) Outcome {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, in := range s.rules {
		r := &in.rule
		if !r.matches(&p) {
			continue
		}
		in.seen++
		if in.seen <= r.after || (r.times > 0 && in.hits >= r.times) {
			continue
		}
		in.hits++
		close(in.changed)
		in.changed = make(chan struct{})
		return r.outcome(p)
	}
	return Outcome{}
}

func (r *Rule) outcome(p Point) Outcome {
	o := Outcome{Delay: r.delay, Code: r.code, Drop: r.drop, Lose: r.lose, Hang: r.hang, Late: r.late, LateBy: r.lateBy, LateAfter: r.lateAfter, topics: r.topics}
	if f := r.onArrival; f != nil {
		o.Arrived = func() { f(p) }
	}
	if f := r.onResponse; f != nil {
		o.Answered = func() { f(p) }
	}
	return o
}

// Hits returns the number of requests that the rule has applied to.
func (in *Injection) Hits() int {
	in.set.mu.Lock()
	defer in.set.mu.Unlock()
	return in.hits
}

// Await waits until the rule has applied to n requests.
func (in *Injection) Await(ctx context.Context, n int) error {
	for {
		in.set.mu.Lock()
		hits, changed := in.hits, in.changed
		in.set.mu.Unlock()
		if hits >= n && ctx.Err() == nil {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return fmt.Errorf("fault rule %q struck %d of %d requests: %w", in.rule, hits, n, context.Cause(ctx))
		}
	}
}

// Remove removes the rule. Requests that it has delayed stay delayed.
func (in *Injection) Remove() {
	in.set.mu.Lock()
	defer in.set.mu.Unlock()
	if i := slices.Index(in.set.rules, in); i >= 0 {
		in.set.rules = slices.Delete(in.set.rules, i, i+1)
		in.set.active.Add(-1)
	}
}
