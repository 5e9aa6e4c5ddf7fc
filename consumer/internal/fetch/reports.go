package fetch

import (
	"cmp"
	"sync"
	"sync/atomic"

	"github.com/ottla-kafka/ottla/consumer/internal/machine"
)

// reports are the errors that reach the reader beside its queue. They are not about fetching, so they have their own mutex.
type reports struct {
	reader   chan struct{} // wakes the reader
	reported atomic.Bool   // list or final is not empty, so that the reader need not lock to find out

	mu            sync.Mutex
	list          []*Failed // at most maxReports
	final         error     // the error that ends all reading, until Recover
	finalReturned bool      // the reader has returned final
}

// maxReports limits reports.list, in case the application does not read.
const maxReports = 64

// Report passes an error to the reader, which can continue after it. tp is zero if it is about the whole consumer.
func (r *reports) Report(tp machine.TopicPartition, err error) {
	r.mu.Lock()
	if len(r.list) < maxReports {
		r.list = append(r.list, &Failed{TopicPartition: tp, Failure: machine.Failure{Broker: -1, Err: err}})
	}
	r.reported.Store(true)
	r.mu.Unlock()
	signal(r.reader)
}

// Fail makes every later read return the error, until Recover.
func (r *reports) Fail(err error) {
	r.mu.Lock()
	r.final = cmp.Or(r.final, err)
	r.reported.Store(true)
	r.mu.Unlock()
	signal(r.reader)
}

// report pops the next error that Report has queued. That of Fail comes last.
func (r *reports) report() (f *Failed, final error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.list) > 0 {
		f, r.list = r.list[0], r.list[1:]
		r.reported.Store(len(r.list) > 0 || r.final != nil)
		return f, nil
	}
	r.finalReturned = r.final != nil
	return nil, r.final
}

// Recover clears the final error if the reader has returned it, and reports whether it did.
func (r *reports) Recover() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.finalReturned {
		return false
	}
	r.final, r.finalReturned = nil, false
	r.reported.Store(len(r.list) > 0)
	return true
}
