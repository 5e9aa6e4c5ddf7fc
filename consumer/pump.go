package consumer

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/claims"
	"github.com/ottla-kafka/ottla/consumer/internal/fetch"
)

// A pump takes records from the fetch reader, and adds them to the buffer of their claim. Its sink takes them from
// there. A partition whose buffer is full is paused; the others go on. All fields are protected by Group.Mu, which is
// never held while a handler runs.
type pump[T any] struct {
	from   *pumpSource[T]
	g      *claims.Group
	sink   sink[T]
	ctx    context.Context // the caller's
	live   context.Context // ends with ctx, or when no more handlers may start
	cancel context.CancelCauseFunc

	stopping bool
	failure  error
	handlers sync.WaitGroup
	longest  time.Duration // of the handler calls that have succeeded; see hangsAfter

	decoded [pumpRecords]T // for offer; belongs to the goroutine that has the reader
}

// A sink is the way of reading that a pump serves. Group.Mu is held in its methods.
type sink[T any] interface {
	// track makes the tracker of a claim. The pump sets the fields of its buffer, except work.
	track(cl *claims.Claim) bufferTracker[T]
	// bufferLimits returns how many unfinished records and bytes one claim may have.
	bufferLimits() (records, bytes int)
	// check runs every few seconds. It returns a record that takes too long, if any, and the id of its goroutine.
	check(w *claims.StallWatch, now time.Time) (*claims.Stall, string)
}

// errStopped ends the pump after a handler's failure.
var errStopped = errors.New("stopped by a handler's failure")

// pumpRecords is how many records the pump decodes before it offers them.
const pumpRecords = 128

// start takes the consumer's reader, and routes the records of all claims to s. Call leave after finish.
func (p *pump[T]) start(ctx context.Context, from *pumpSource[T], s sink[T]) (leave func(), err error) {
	g := from.Group
	p.from, p.g = from, g
	p.sink, p.ctx = s, ctx
	p.live, p.cancel = context.WithCancelCause(ctx)
	leaveReader, err := from.Enter(p.live, way{})
	if err != nil {
		p.cancel(nil)
		return nil, err
	}
	leave = func() {
		leaveReader()
		p.cancel(nil)
	}
	g.Mu.Lock()
	err = g.Install(p)
	g.Mu.Unlock()
	if err != nil {
		leave()
		return nil, err
	}
	return leave, nil
}

func (p *pump[T]) Attach(cl *claims.Claim) {
	if p.stopping {
		return
	}
	t := p.sink.track(cl)
	b := t.base()
	b.Claim, b.from = cl, p.from
	b.maxRecords, b.maxBytes = p.sink.bufferLimits()
	cl.Track(t, nil)
}

func (p *pump[T]) Check(w *claims.StallWatch, now time.Time) (*claims.Stall, string) {
	return p.sink.check(w, now)
}

func (p *pump[T]) Yield() {
	if d, ok := p.sink.(*deliverer[T]); ok {
		d.remove()
	}
}

// fail ends the pump with an error. g.Mu is held.
func (p *pump[T]) fail(err error) {
	p.failure = cmp.Or(p.failure, err)
	p.stopping = true
	p.cancel(errStopped)
}

// stop lets no more handlers start, after the reader has returned err. It calls wake under g.Mu, and returns the reason
// for the end.
func (p *pump[T]) stop(err error, wake func()) error {
	if err == fetch.ErrEnd {
		err = nil // UntilEnd: all records are processed
	}
	p.g.Mu.Lock()
	defer p.g.Mu.Unlock()
	p.stopping = true
	wake()
	p.g.Changed.Notify()
	return cmp.Or(p.failure, err)
}

// finish waits for the handlers after stop, commits what they have finished, and detaches the claims.
func (p *pump[T]) finish(err error) error {
	g := p.g
	p.wait(errors.Is(err, ErrStalled))
	g.Mu.Lock()
	err = cmp.Or(err, p.failure) // with UntilEnd, a handler of Serve may fail after the end was reached
	if p.ctx.Err() == nil {
		g.RunErr = err
	}
	g.Mu.Unlock()
	if g.Config.AutoCommit {
		err = errors.Join(err, g.CommitLast(p.ctx))
	}
	g.Mu.Lock()
	defer g.Mu.Unlock()
	g.Uninstall()
	return err
}

// stallWait is how long Run waits for a stalled handler after its context has ended. If the handler still does not
// return, Run returns the StallError and leaves it running.
const stallWait = 5 * time.Second

// wait waits until the handlers have returned.
func (p *pump[T]) wait(stalled bool) {
	if !stalled {
		p.handlers.Wait()
		return
	}
	done := make(chan struct{})
	go func() { p.handlers.Wait(); close(done) }() // ends with the handlers
	select {
	case <-done:
	case <-time.After(stallWait):
	}
}

// logOrEnd logs an error of the reader. It returns the error instead if the partition is halted, the member has
// stalled, or FailFast is set.
func (p *pump[T]) logOrEnd(f *fetch.Failed) error {
	err := p.from.Explain(f)
	if f.Halted || p.from.FailFast || errors.Is(err, ErrStalled) {
		return err
	}
	p.g.Config.Client.Logger().Warn("kafka consumer: "+err.Error(), "group", p.g.Config.ID)
	return nil
}

// offer decodes up to most records of the open batch, and adds them to their claim. It returns their number.
func (p *pump[T]) offer(rd *fetch.Reading, most int) int {
	rd.Keep() // handlers may keep the records, so their memory must not be reused
	pin := rd.MayPin()
	n := p.from.Decode(rd, p.decoded[:min(pumpRecords, most)], pin)
	if n > 0 {
		p.accept(rd, p.decoded[:n], pin)
		clear(p.decoded[:n])
	}
	return n
}

// accept adds decoded records to their claim. pin says that they refer to their fetch response.
func (p *pump[T]) accept(rd *fetch.Reading, list []T, pin bool) {
	p.g.Mu.Lock()
	defer p.g.Mu.Unlock()
	first, last := p.from.offsetOf(&list[0]), p.from.offsetOf(&list[len(list)-1])
	cl := p.g.Receiver(rd, first, last)
	if cl == nil {
		return
	}
	t := cl.Tracker.(bufferTracker[T])
	b := t.base()
	if b.work.Frontier().Offset < 0 {
		b.work.Pass(position{Offset: first, Epoch: -1}) // the start offset was unknown until now
	}
	size := p.from.Stamp(list, cl.Incarnation)
	if pin {
		b.pins.Add(rd, last+1)
	}
	t.add(list, size, rd.Expect())
	rd.Took(last)
	b.updateThrottle()
}
