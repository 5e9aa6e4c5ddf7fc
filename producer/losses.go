package producer

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/producer/machine"
)

// LostError is the error of Close when records were lost. It counts all records that Close could not deliver, and earlier
// ones that failed and had no callback.
type LostError struct {
	NotWritten int      // records that are certainly not in the log
	Unknown    int      // records that may be in the log
	Topics     []string // where they were meant to go
	Err        error    // why the first of them failed
}

// Error says how many records were lost, of which topics, and why the first one failed.
func (e *LostError) Error() string {
	return fmt.Sprintf("lost %s: %v", e.count(), e.Err)
}

// Unwrap returns why the first record failed.
func (e *LostError) Unwrap() error { return e.Err }

// count returns a text such as "5 records of orders (2 perhaps written)".
func (e *LostError) count() string {
	n := e.NotWritten + e.Unknown
	text := fmt.Sprintf("%d records of %s", n, listed(e.Topics))
	if n == 1 {
		text = fmt.Sprintf("1 record of %s", listed(e.Topics))
	}
	switch {
	case e.Unknown == 0:
		return text
	case e.Unknown == n:
		return text + " (perhaps written)"
	}
	return fmt.Sprintf("%s (%d perhaps written)", text, e.Unknown)
}

// listed names a few topics and counts the others.
func listed(topics []string) string {
	const most = 3
	if len(topics) <= most {
		return strings.Join(topics, ", ")
	}
	return fmt.Sprintf("%s and %d more topics", strings.Join(topics[:most], ", "), len(topics)-most)
}

func (e *LostError) add(n int, o machine.Outcome, topic string, err error) {
	if o == machine.Unknown {
		e.Unknown += n
	} else {
		e.NotWritten += n
	}
	if !slices.Contains(e.Topics, topic) {
		e.Topics = append(e.Topics, topic)
	}
	if e.Err == nil {
		e.Err = err
	}
}

// losses counts failed records that could go unnoticed, for the error of Close: those without a callback, and those
// that fail during Close. It also logs the former, one line per burst, because programs often ignore the error of a
// deferred Close.
type losses struct {
	p *Producer

	mu     sync.Mutex
	all    LostError   // for the error of Close
	burst  LostError   // not logged yet
	timer  *time.Timer // logs the burst; nil while there is none
	quiet  time.Time   // earliest time of the next log line
	closed bool
}

const (
	// burstTime is how long failures are collected before the first line.
	burstTime = time.Second
	// burstPause is the least time between two log lines.
	burstPause = time.Minute
)

// note counts failed records. It runs in the loop.
func (s *losses) note(failed *batchLedger, o machine.Outcome, topic string, err error) {
	unreported := s.p.unreported(failed)
	lost := unreported
	if s.p.closed.Load() {
		lost = failed.Entries.Len()
	}
	if lost == 0 {
		return
	}
	err = causeOf(err)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.all.add(lost, o, topic, err)
	if unreported == 0 || s.closed {
		return
	}
	s.burst.add(unreported, o, topic, err)
	if s.timer == nil {
		s.timer = time.AfterFunc(max(burstTime, time.Until(s.quiet)), s.write) // stopped by end
	}
}

// unreported counts the failed records whose error reaches no caller: they have no callback, or their Send
// has already returned. In a transaction it is zero, because package txn sees every failure.
func (p *Producer) unreported(failed *batchLedger) int {
	if p.txnID != nil {
		return 0
	}
	n := failed.Entries.Len() - failed.Async
	for _, w := range failed.Waiters {
		if !w.Send.withdrawn {
			n--
		}
	}
	return n
}

// causeOf returns why a record failed, without the ErrNotWritten or ErrOutcomeUnknown wrapper.
func causeOf(err error) error {
	var op *client.OpError
	if errors.As(err, &op) {
		return op
	}
	return err
}

// write logs the failures since the last line.
func (s *losses) write() {
	s.mu.Lock()
	burst := s.burst
	s.burst = LostError{}
	s.timer = nil
	s.quiet = time.Now().Add(burstPause)
	s.mu.Unlock()
	if burst.Err == nil {
		return
	}
	args := []any{"records", burst.NotWritten + burst.Unknown, "topics", listed(burst.Topics), "error", burst.Err}
	if burst.Unknown > 0 {
		args = append(args, "perhaps_written", burst.Unknown)
	}
	s.p.cl.Logger().Warn("kafka: records without a callback were lost", args...)
}

// end writes the last burst and returns the error of Close.
func (s *losses) end() error {
	s.mu.Lock()
	s.closed = true
	if s.timer != nil {
		s.timer.Stop()
	}
	all := s.all
	s.mu.Unlock()
	s.write()
	if all.Err == nil {
		return nil
	}
	return &all
}
