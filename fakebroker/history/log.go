package history

import (
	"errors"
	"fmt"
	"hash/fnv"
	"sync"
	"time"
)

// DefaultLimit is the default of Limit: a million entries, about 300 MB.
const DefaultLimit = 1_000_000

// pageSize is how many operations are allocated at a time, so that a long log is never copied while clients wait.
const pageSize = 1024

// maxValue is the longest value, in bytes, that the log stores whole. Of a longer one it stores a prefix and a hash.
const maxValue = 80

// ErrFull means that the log reached its limit. Later operations are missing, so Check cannot run. Use a higher Limit.
var ErrFull = errors.New("history: the log was full, operations are missing: make it with a higher Limit")

// Log holds what clients did. Its methods, and those of everything made from it, may be called from any goroutine.
//
// The log is in memory. An operation needs about 300 bytes, a record in a poll about 100. Values longer than 80 bytes are
// shortened. Check needs two to three times the memory of the log.
type Log struct {
	now   func() time.Time
	limit int

	mu      sync.Mutex
	pages   [][]Op // each of pageSize, but for the last
	len     int    // operations
	entries int
	clock   int
	txns    int
	full    bool
}

// Option is an option of New.
type Option func(*Log)

// Limit sets how many entries the log takes. When it is full, Check returns ErrFull.
func Limit(entries int) Option { return func(l *Log) { l.limit = entries } }

// Clock sets the source of times. The default is time.Now. Times are for readers of reports only.
func Clock(now func() time.Time) Option { return func(l *Log) { l.now = now } }

// New returns an empty log.
func New(opts ...Option) *Log {
	l := &Log{now: time.Now, limit: DefaultLimit}
	for _, o := range opts {
		o(l)
	}
	return l
}

// Len returns the number of entries.
func (l *Log) Len() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.entries
}

// Ops returns a copy of the operations, in the order of their starts.
func (l *Log) Ops() []Op {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.copied()
}

func (l *Log) copied() []Op {
	ops := make([]Op, 0, l.len)
	for _, page := range l.pages {
		ops = append(ops, page...)
	}
	return ops
}

// Process returns the recorder of one process, such as a worker. Use a new name when a process restarts. Goroutines that
// send at the same time need names of their own, because Check expects the records of one process in the order of its Sends.
func (l *Log) Process(name string) *Process { return &Process{l, name} }

// add appends an operation. It returns its index, or -1 if the log is full.
func (l *Log) add(o Op) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	if n := 1 + len(o.Reads); l.full || l.entries+n > l.limit {
		l.full = true
		return -1
	} else {
		l.entries += n
	}
	l.clock++
	o.Index = l.len
	o.invoked = l.clock
	o.Invoked = l.now()
	if o.Outcome != OutcomePending {
		o.completed, o.Completed = l.clock, o.Invoked
	}
	if l.len%pageSize == 0 {
		l.pages = append(l.pages, make([]Op, 0, pageSize))
	}
	last := &l.pages[len(l.pages)-1]
	*last = append(*last, o)
	l.len++
	return o.Index
}

// Call is an operation that has started. End it with OK, Fail or Info. Without an end, its outcome is unknown. OK and Fail
// may follow Info if you learn the outcome later.
type Call struct {
	log   *Log
	index int
}

// end is called once the outcome is known.
func (c *Call) end(out Outcome, err error, fill func(*Op)) {
	if c.index < 0 {
		return
	}
	c.log.mu.Lock()
	defer c.log.mu.Unlock()
	o := &c.log.pages[c.index/pageSize][c.index%pageSize]
	if o.Outcome == OutcomeOK || o.Outcome == OutcomeFail {
		return
	}
	c.log.clock++
	o.Outcome = out
	o.completed = c.log.clock
	o.Completed = c.log.now()
	o.Err = ""
	if err != nil {
		o.Err = err.Error()
	}
	if fill != nil {
		fill(o)
	}
}

// OK means that the operation succeeded.
func (c *Call) OK() { c.end(OutcomeOK, nil, nil) }

// Fail means that the operation failed and will never succeed.
func (c *Call) Fail(err error) { c.end(OutcomeFail, err, nil) }

// Info means that the outcome of the operation is unknown.
func (c *Call) Info(err error) { c.end(OutcomeInfo, err, nil) }

// With sets the offsets of a CommitOffsets if they were not known at its start.
func (c *Call) With(offsets ...Offset) *Call {
	if c.index >= 0 {
		c.log.mu.Lock()
		defer c.log.mu.Unlock()
		o := &c.log.pages[c.index/pageSize][c.index%pageSize]
		o.Offsets = append([]Offset(nil), offsets...)
	}
	return c
}

// SendCall is the Call of a Send.
type SendCall struct{ Call }

// OK means that the record was written there. The offset may be Unknown.
func (c *SendCall) OK(partition int32, offset int64) {
	c.end(OutcomeOK, nil, func(o *Op) { o.Partition, o.Offset = partition, offset })
}

// shorten keeps the identity of a value in few bytes.
func shorten(value string) string {
	if len(value) <= maxValue {
		return value
	}
	h := fnv.New64a()
	_, _ = h.Write([]byte(value)) // never fails
	return fmt.Sprintf("%s#%016x", value[:maxValue-17], h.Sum64())
}
