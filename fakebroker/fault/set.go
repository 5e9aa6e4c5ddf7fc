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
	"github.com/ottla-kafka/ottla/wire/message"
)

// Point describes one request to the functions of When, Respond, OnArrival and OnAnswer.
type Point struct {
	Key      wire.Key
	ClientID string
	Broker   int32 // the broker that received the request
	// These return the names in the request. Call them only until your function returns. Nil means that there are none.
	Topics, Groups, TransactionalIDs func() []string
	// Partitions returns the partitions of a topic that the request names. Call it only until your function returns.
	Partitions func(topic string) []int32
	// Request returns a new copy of the request. You may keep it and change it; the broker does not see that.
	Request func() message.Request
	Version int16 // of the request and its response
}

// Outcome is what happens to one request. The broker uses it; tests use the methods of Rule.
type Outcome struct {
	Delay     time.Duration
	Arrived   func()        // call it after the delay and before anything else
	Answered  func()        // call it before the response is sent
	Code      errcode.Code  // respond with it, unless it is None
	Applies   bool          // apply the request despite Code
	Drop      bool          // close the connection, apply nothing
	Lose      bool          // apply, then close the connection
	Hang      bool          // never respond
	Late      bool          // close the connection, and apply later:
	LateBy    time.Duration // after this time
	LateAfter int           // or, if positive, after so many further requests of the client
	// Decide is set alone, if a function of When must run. Call it where it may block; it returns the final outcome.
	Decide func() Outcome
	// Respond returns the test's own response, or nil. Call it where it may block.
	Respond func() message.Response

	topics     []string
	partitions []int32
}

// IsZero reports whether no rule applies.
func (o *Outcome) IsZero() bool {
	if o.Decide != nil || o.Respond != nil {
		return false
	}
	return o.Delay == 0 && o.Arrived == nil && o.Answered == nil && o.Code == errcode.None && !o.Drop && !o.Lose && !o.Hang && !o.Late
}

// For returns the error code for the partitions of a topic.
func (o *Outcome) For(topic string) errcode.Code {
	if o.Code == errcode.None || (len(o.topics) > 0 && !slices.Contains(o.topics, topic)) {
		return errcode.None
	}
	return o.Code
}

// ForPartition returns the error code for one partition.
func (o *Outcome) ForPartition(topic string, index int32) errcode.Code {
	if len(o.partitions) > 0 && !slices.Contains(o.partitions, index) {
		return errcode.None
	}
	return o.For(topic)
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

	seen int // matching requests
	hits int // those that the rule has applied to
	// waiters has a channel for each call of Await, which removes it again. It may belong to a bubble of testing/synctest,
	// and the broker to none.
	waiters []chan struct{}
}

// Add adds a rule after the others.
func (s *Set) Add(r Rule) *Injection {
	in := &Injection{set: s, rule: r}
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
	for i, in := range s.rules {
		if in.spent() || !in.rule.matches(&p) {
			continue
		}
		if len(in.rule.when) > 0 {
			rest := slices.Clone(s.rules[i:])
			return Outcome{Decide: func() Outcome { return decide(rest, p) }}
		}
		if in.count() {
			return in.rule.outcome(p)
		}
	}
	return Outcome{}
}

// decide continues Match. It runs the functions of When without the lock, so rules may be removed or spent meanwhile.
func decide(rules []*Injection, p Point) Outcome {
	for _, in := range rules {
		if !in.ifActive(func() bool { return in.rule.matches(&p) }) {
			continue
		}
		rejected := slices.ContainsFunc(in.rule.when, func(f func(Point) bool) bool { return !f(p) })
		if !rejected && in.ifActive(in.count) {
			return in.rule.outcome(p)
		}
	}
	return Outcome{}
}

// ifActive calls f under the lock. It returns false instead if the rule was removed or is spent.
func (in *Injection) ifActive(f func() bool) bool {
	in.set.mu.Lock()
	defer in.set.mu.Unlock()
	return slices.Contains(in.set.rules, in) && !in.spent() && f()
}

func (in *Injection) spent() bool { return in.rule.times > 0 && in.hits >= in.rule.times }

// count counts a matching request, and reports whether the rule applies to it. The caller holds the lock.
func (in *Injection) count() bool {
	in.seen++
	if in.seen <= in.rule.after {
		return false
	}
	in.hits++
	for _, w := range in.waiters {
		select {
		case w <- struct{}{}:
		default:
		}
	}
	return true
}

func (r *Rule) outcome(p Point) Outcome {
	o := Outcome{Delay: r.delay, Code: r.code, Drop: r.drop, Lose: r.lose, Hang: r.hang,
		Late: r.late, LateBy: r.lateBy, LateAfter: r.lateAfter, topics: r.topics}
	o.partitions = r.partitions
	o.Applies = r.applies
	if f := r.respond; f != nil {
		o.Respond = func() message.Response { return f(p) }
	}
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
	changed := make(chan struct{}, 1)
	in.set.mu.Lock()
	in.waiters = append(in.waiters, changed)
	in.set.mu.Unlock()
	defer func() {
		in.set.mu.Lock()
		defer in.set.mu.Unlock()
		in.waiters = slices.DeleteFunc(in.waiters, func(w chan struct{}) bool { return w == changed })
	}()

	for {
		hits := in.Hits()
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
