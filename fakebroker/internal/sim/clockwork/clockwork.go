package clockwork

import (
	"container/heap"
	"encoding/binary"
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"time"
)

// Epoch is when every simulation begins.
var Epoch = time.Unix(1_800_000_000, 0)

// A Failure ends a run. Fail and Violated panic with it, and Play returns it.
type Failure struct {
	Invariant string // such as "R3"; empty after Fail
	Text      string
}

func (f Failure) String() string {
	if f.Invariant == "" {
		return f.Text
	}
	return f.Invariant + ": " + f.Text
}

// A Clock is the time of one run.
type Clock struct {
	Seed  uint64
	Now   time.Time
	Steps int
	Trace uint64
	Reach map[string]int                   // how often each place was reached
	Log   func(format string, args ...any) // nil: silent

	queue   events
	seq     int
	ignored string // an invariant whose violations do not end the run
}

// New starts the clock at Epoch.
func New(seed uint64) *Clock {
	return &Clock{Seed: seed, Now: Epoch, Reach: map[string]int{}}
}

// event is something that happens at a time; seq orders what happens at the same time.
type event struct {
	at  time.Time
	seq int
	do  func()
}

type events []event

func (q events) Len() int { return len(q) }
func (q events) Less(i, j int) bool {
	return q[i].at.Before(q[j].at) || (q[i].at.Equal(q[j].at) && q[i].seq < q[j].seq)
}
func (q events) Swap(i, j int) { q[i], q[j] = q[j], q[i] }
func (q *events) Push(x any)   { *q = append(*q, x.(event)) }
func (q *events) Pop() any     { x := (*q)[len(*q)-1]; *q = (*q)[:len(*q)-1]; return x }

// After schedules f to run after d.
func (c *Clock) After(d time.Duration, f func()) {
	c.seq++
	heap.Push(&c.queue, event{c.Now.Add(max(d, 0)), c.seq, f})
}

// Run advances the time by d, and calls check after every event.
func (c *Clock) Run(d time.Duration, check func()) {
	end := c.Now.Add(d)
	for len(c.queue) > 0 && !c.queue[0].at.After(end) {
		e := heap.Pop(&c.queue).(event)
		c.Now = e.at
		c.Steps++
		e.do()
		check()
	}
	c.Now = end
}

// Note adds a line to the trace.
func (c *Clock) Note(format string, args ...any) {
	line := fmt.Sprintf(format, args...)
	c.Mix([]byte(line))
	if c.Log != nil {
		c.Log("%9.3f %s", c.Now.Sub(Epoch).Seconds(), line)
	}
}

// Mix adds bytes to the trace.
func (c *Clock) Mix(b []byte) {
	h := fnv.New64a()
	var head [16]byte
	binary.LittleEndian.PutUint64(head[:], c.Trace)
	binary.LittleEndian.PutUint64(head[8:], uint64(c.Now.UnixNano()))
	h.Write(head[:])
	h.Write(b)
	c.Trace = h.Sum64()
}

// Sometimes counts that a named situation has occurred, for coverage.
func (c *Clock) Sometimes(place string) { c.Reach[place]++ }

// Fail ends the run.
func (c *Clock) Fail(format string, args ...any) {
	panic(c.failure("", fmt.Sprintf(format, args...)))
}

// Violated ends the run because of a named invariant.
func (c *Clock) Violated(invariant, text string) {
	if invariant != c.ignored {
		panic(c.failure(invariant, text))
	}
}

func (c *Clock) failure(invariant, text string) Failure {
	return Failure{invariant, fmt.Sprintf("at %.3f s: %s", c.Now.Sub(Epoch).Seconds(), text)}
}

// Stream returns the seed's random stream for one purpose. Streams are independent, so a new draw from one does not
// shift the others.
func (c *Clock) Stream(name string) *rand.Rand {
	h := fnv.New64a()
	h.Write([]byte(name))
	return rand.New(rand.NewPCG(c.Seed, h.Sum64()))
}

// Chance returns true with probability 1/n.
func Chance(r *rand.Rand, n int) bool { return n > 0 && r.IntN(n) == 0 }

// Between returns a random duration from a to b.
func Between(r *rand.Rand, a, b time.Duration) time.Duration {
	return a + time.Duration(r.Int64N(int64(b-a)+1))
}
