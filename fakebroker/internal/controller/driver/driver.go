package driver

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/controller"
	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/raft"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

var (
	// ErrClosed is what Submit answers once the driver is closing.
	ErrClosed = errors.New("controller: closed")
	// ErrNotController is what Submit answers when another node is the active controller, or none. If the lead was lost while the
	// request was under way, its records may still be committed.
	ErrNotController = fmt.Errorf("controller: this node is not the active controller: %w", errcode.NotController)
)

// A Driver follows the metadata log of this node and, while the node leads the quorum, is the active controller. Its methods may
// be called from any goroutine; its state belongs to its own.
type Driver struct {
	o       Options
	machine *controller.Controller
	quorum  *raft.Node

	// The committed metadata. While this node leads, loader belongs to lead.
	loader  *image.Loader
	next    int64 // offset from which on the log has still to be read
	img     *image.Image
	publish []func(*image.Image, *image.Delta)

	lead   *lead               // nil while another node leads, or none
	leader raft.LeaderAndEpoch // as last seen

	incarnation wire.UUID // of this controller

	broken error // nothing is accepted any more: closed, or the metadata log failed

	beginAt time.Time // when it is tried again to become the active controller; zero: that is not needed

	behind time.Time // when it was last tried to write a start for which the disk had no room; zero: it is written

	// Checkpoints: what was committed since the last one, and when that was.
	written       int64
	lastTimestamp int64 // ms, of the last batch
	checkpointAt  time.Time
	idleSince     time.Time // of the last record, for NoOp

	withAll atomic.Bool

	commits, commitTime atomic.Int64 // see Load

	inbox  inbox
	stop   chan struct{} // closed by Close
	done   chan struct{} // closed when the goroutine has ended
	once   sync.Once
	result error // of Close

	newest   atomic.Pointer[image.Image] // img, for others
	position atomic.Int64                // see Read
	mu       sync.Mutex
	news     chan struct{} // closed when these change; nil while nobody waits
}

// Image returns the newest committed metadata that this node has read.
func (d *Driver) Image() *image.Image { return d.newest.Load() }

// Read is the offset up to which this node has read the committed metadata log.
func (d *Driver) Read() int64 { return d.position.Load() }

// Await returns when check says so. It is called again when Image or Read have changed.
func (d *Driver) Await(ctx context.Context, check func() bool) error {
	for {
		d.mu.Lock()
		if d.news == nil {
			d.news = make(chan struct{})
		}
		news := d.news
		d.mu.Unlock()
		if check() {
			return nil
		}
		select {
		case <-news:
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-d.stop:
			return ErrClosed
		}
	}
}

// reached notes how far the log has been read, and wakes who waits for that.
func (d *Driver) reached(offset int64) {
	d.position.Store(offset)
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.news != nil {
		close(d.news)
		d.news = nil
	}
}

// Quorum is this node's replica of the metadata log. Requests of other nodes to it do not go through the driver.
func (d *Driver) Quorum() *raft.Node { return d.quorum }

// KRaftVersion is the level of kraft.version: 1 when the voters stand in the log.
func (d *Driver) KRaftVersion() int16 { return d.quorum.KRaftVersion() }

// Follow has publish called with each new image and what changed, in order, on the driver's goroutine, and before the response of
// the request that brought the change. First, before Follow returns, it gets everything there is, as a delta from the empty
// image. It must not call Submit and wait. Those who follow are told in the order of their calls of Follow.
func (d *Driver) Follow(publish func(*image.Image, *image.Delta)) error {
	var failed error
	began := make(chan struct{})
	if err := d.inbox.post(func() {
		defer close(began)
		if d.broken != nil {
			failed = d.broken
			return
		}
		publish(d.img, image.Between(image.Empty(), d.img))
		d.publish = append(d.publish, publish)
		d.quorum.Started()
		if d.quorum.HasDeferred() {
			d.behind = time.Now()
		}
	}); err != nil {
		return err
	}
	select {
	case <-began:
		return failed
	case <-d.done:
		return ErrClosed
	}
}

// Submit proposes req. done runs exactly once, on the driver's goroutine as a rule, and must not block: with the response
// after all its effects are visible to the broker, or with an error when this node is not the active controller.
func (d *Driver) Submit(req message.Request, done func(resp message.Response, err error)) {
	if err := d.inbox.post(func() { d.propose(req, done) }); errors.Is(err, ErrClosed) {
		done(nil, d.ended())
	} else if err != nil {
		done(nil, err)
	}
}

// EndSession says that the process of a broker is known to have ended. It is of use at the active controller only.
func (d *Driver) EndSession(broker int32) {
	_ = d.inbox.post(func() {
		if b := d.img.Broker(broker); b != nil && d.lead != nil {
			d.machine.EndSession(time.Now(), b)
		}
	})
}

// Do has the driver's goroutine run f between two changes, when nothing is being published; f must not wait for Submit.
// After an error f will never run.
func (d *Driver) Do(f func()) error { return d.inbox.post(f) }

func (d *Driver) run() {
	defer close(d.done)
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		timer.Stop()
		if t := d.deadline(); !t.IsZero() {
			timer.Reset(time.Until(t))
		}
		select {
		case <-d.inbox.wake:
			for _, f := range d.inbox.take() {
				f()
			}
			d.follow(time.Now())
		case <-timer.C:
			d.tick(time.Now())
		case <-d.stop:
			return
		}
	}
}

// ended is what requests get after Close. Other nodes are to look for another controller.
func (d *Driver) ended() error {
	if d.o.Quorum == nil {
		return ErrClosed
	}
	return fmt.Errorf("%w: %w", ErrClosed, errcode.NotController)
}

// EndsWithAll says that all nodes of the cluster end now: Close then waits for nobody who takes over.
func (d *Driver) EndsWithAll() { d.withAll.Store(true) }

// Close gives up the lead, if this node has it, and closes the metadata log. Waiting requests are answered with ErrClosed. It
// returns when the goroutine has ended; more calls return the same error.
func (d *Driver) Close() error {
	d.once.Do(func() {
		close(d.stop)
		<-d.done
		if d.lead != nil {
			d.lose(d.ended())
		}
		d.broken = errors.Join(d.broken, d.ended())
		for _, f := range d.inbox.close() {
			f() // propose answers with broken
		}
		if d.withAll.Load() {
			d.result = d.quorum.CloseWithAll(time.Now())
		} else {
			d.result = d.quorum.Close(time.Now())
		}
	})
	return d.result
}
