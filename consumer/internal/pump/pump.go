package pump

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/claims"
	"github.com/ottla-kafka/ottla/consumer/internal/fetch"
	"github.com/ottla-kafka/ottla/consumer/machine"
	"github.com/ottla-kafka/ottla/groupmember"
)

// A Pump takes records from the fetch reader, and adds them to the buffer of their claim. Its sink takes them from
// there. A partition whose buffer is full is paused; the others go on. All fields are protected by Group.Mu, which is
// never held while a handler runs.
type Pump[T any] struct {
	from   *Source[T]
	Group  *claims.Group
	sink   Sink[T]
	Ctx    context.Context // the caller's
	Live   context.Context // ends with ctx, or when no more handlers may start
	Cancel context.CancelCauseFunc

	Stopping bool
	failure  error
	Handlers sync.WaitGroup
	Longest  time.Duration // of the handler calls that have succeeded; see HangsAfter

	decoded [Chunk]T // for offer; belongs to the goroutine that has the reader
}

// A Sink is the way of reading that a pump serves. Group.Mu is held in its methods.
type Sink[T any] interface {
	// Track makes the tracker of a claim. The pump sets the fields of its buffer, except work.
	Track(cl *claims.Claim) Tracker[T]
	// BufferLimits returns how many unfinished records and bytes one claim may have.
	BufferLimits() (records, bytes int)
	// Check runs every few seconds. It returns a record that takes too long, if any, and the id of its goroutine.
	Check(w *claims.StallWatch, now time.Time) (*claims.Stall, string)
}

// errStopped ends the pump after a handler's failure.
var errStopped = errors.New("stopped by a handler's failure")

// Chunk is how many records the pump decodes before it offers them.
const Chunk = 128

// Start takes the consumer's reader, and routes the records of all claims to s. Call leave after finish.
func (p *Pump[T]) Start(ctx context.Context, from *Source[T], s Sink[T]) (leave func(), err error) {
	g := from.Group
	p.from, p.Group = from, g
	p.sink, p.Ctx = s, ctx
	p.Live, p.Cancel = context.WithCancelCause(ctx)
	leaveReader, err := from.Enter(p.Live, Way{})
	if err != nil {
		p.Cancel(nil)
		return nil, err
	}
	leave = func() {
		leaveReader()
		p.Cancel(nil)
	}
	if err := g.BeginFeeding(p); err != nil {
		leave()
		return nil, err
	}
	return leave, nil
}

func (p *Pump[T]) Attach(cl *claims.Claim) {
	if p.Stopping {
		return
	}
	t := p.sink.Track(cl)
	b := t.base()
	b.Claim, b.from = cl, p.from
	b.maxRecords, b.maxBytes = p.sink.BufferLimits()
	cl.Track(t, nil)
}

func (p *Pump[T]) Check(w *claims.StallWatch, now time.Time) (*claims.Stall, string) {
	return p.sink.Check(w, now)
}

func (p *Pump[T]) Failure() error { return p.failure }

func (p *Pump[T]) Yield() {
	if d, ok := p.sink.(*deliverer[T]); ok {
		d.remove()
	}
}

// Fail ends the pump with an error. g.Mu is held.
func (p *Pump[T]) Fail(err error) {
	p.failure = cmp.Or(p.failure, err)
	p.Stopping = true
	p.Cancel(errStopped)
}

// Stop lets no more handlers start, after the reader has returned err. It returns the reason for the end. g.Mu is
// held.
func (p *Pump[T]) Stop(err error) error {
	if err == fetch.ErrEnd {
		err = nil // UntilEnd: all records are processed
	}
	p.Stopping = true
	p.Group.WakeDrains()
	return cmp.Or(p.failure, err)
}

// Finish waits for the handlers after stop, commits what they have finished, and detaches the claims.
func (p *Pump[T]) Finish(err error) error {
	p.wait(errors.Is(err, groupmember.ErrStalled))
	return p.Group.EndFeeding(p.Ctx, err)
}

// stallWait is how long Run waits for a stalled handler after its context has ended. If the handler still does not
// return, Run returns the StallError and leaves it running.
const stallWait = 5 * time.Second

// wait waits until the handlers have returned.
func (p *Pump[T]) wait(stalled bool) {
	if !stalled {
		p.Handlers.Wait()
		return
	}
	done := make(chan struct{})
	go func() { p.Handlers.Wait(); close(done) }() // ends with the handlers
	select {
	case <-done:
	case <-time.After(stallWait):
	}
}

// EndsWith returns an error of the reader if the partition is halted, the member has stalled, or FailFast is set. Any
// other is retried, and is a wait meanwhile.
func (p *Pump[T]) EndsWith(f *fetch.Failed) error {
	err := p.from.Explain(f)
	if f.Halted || p.from.FailFast || errors.Is(err, groupmember.ErrStalled) {
		return err
	}
	return nil
}

// Offer decodes up to most records of the open batch, and adds them to their claim. It returns their number.
func (p *Pump[T]) Offer(rd *fetch.Reading, most int) int {
	rd.Keep() // handlers may keep the records, so their memory must not be reused
	pin := rd.MayPin()
	n := p.from.Decode(rd, p.decoded[:min(Chunk, most)], pin)
	if n > 0 {
		list := p.decoded[:n]
		first, last := p.from.offsetOf(&list[0]), p.from.offsetOf(&list[n-1])
		p.Group.Feed(rd, first, last, func(cl *claims.Claim) { p.accept(cl, rd, list, pin) })
		clear(list)
	}
	return n
}

// accept adds decoded records to their claim. pin says that they refer to their fetch response. g.Mu is held.
func (p *Pump[T]) accept(cl *claims.Claim, rd *fetch.Reading, list []T, pin bool) {
	first, last := p.from.offsetOf(&list[0]), p.from.offsetOf(&list[len(list)-1])
	t := cl.Tracker.(Tracker[T])
	b := t.base()
	if b.Work.Frontier().Offset < 0 {
		b.Work.Pass(machine.Position{Offset: first, Epoch: -1}) // the start offset was unknown until now
	}
	size := p.from.Stamp(list, cl.Incarnation)
	if pin {
		b.pins.Add(rd, last+1)
	}
	t.Add(list, size, rd.Expect())
	rd.Took(last)
	b.UpdateThrottle()
}
