package coordinator

import (
	"log/slog"
	"math"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/logrecord"
	"github.com/ottla-kafka/ottla/fakebroker/internal/wait"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// Options configure a Runtime. All fields except Loaded and Timeout are required.
type Options struct {
	Log    logrecord.Log
	Writer Writer
	// NewShard returns an empty machine for a partition and its leader epoch. It is called on a goroutine of the
	// runtime.
	NewShard func(partition, epoch int32) Shard
	// Loaded is called on the runtime's goroutine when a partition's shard accepts requests. It must not block.
	Loaded func(partition int32)
	// Timeout is how long a reply may wait for the high watermark; zero means for ever. After it, the client gets
	// COORDINATOR_NOT_AVAILABLE, and the outcome is unknown.
	Timeout time.Duration
	Logger  *slog.Logger
}

// A Runtime runs the shards of one coordinator topic on this broker. Its methods are safe for concurrent use, and
// except for Close they never block. They take effect in the order of the calls.
//
// The inbox has no limit of its own. A connection has one request at a time, so the number of clients bounds it.
type Runtime struct {
	o       Options
	encoder *batches
	shards  map[int32]*shard // of partitions that this broker leads

	// Tickets of unfinished requests.
	lastTicket Ticket
	waiting    map[Ticket]func(response any, code errcode.Code)

	inbox   *wait.Inbox
	closing sync.Once
	stop    chan struct{} // closed by Close
	done    chan struct{} // closed when the loop has ended

	toLoad  []*shard       // big logs that wait for a loader
	loading int            // loaders that run
	loaders sync.WaitGroup // a loader ends with its log, or early when stop is closed
}

// shard is one partition that this broker leads.
type shard struct {
	partition  int32
	epoch      int32
	machine    Shard
	active     bool
	broadcasts []any     // broadcasts that arrived during loading
	end        int64     // offset after the last replayed record
	committed  int64     // high watermark
	held       []held    // waiting for the high watermark, in order of offset
	expires    time.Time // when the first reply in held has waited too long; zero if there is none
}

// held is a reply, an effect or a marker's callback that waits until the high watermark reaches offset.
type held struct {
	offset int64
	reply  Reply
	effect func()
	marker func(errcode.Code)
	until  time.Time // the reply's deadline; set once it has to wait
}

// New starts a runtime without shards. Close ends its goroutine.
func New(o Options) *Runtime {
	r := &Runtime{
		o:       o,
		encoder: newBatches(o.Log),
		shards:  make(map[int32]*shard),
		waiting: make(map[Ticket]func(any, errcode.Code)),
		inbox:   wait.NewInbox(math.MaxInt),
		stop:    make(chan struct{}),
		done:    make(chan struct{}),
	}
	go r.run()
	return r
}

// Submit sends a request to a partition's shard. done is called exactly once, usually on the runtime's goroutine, with
// the machine's response or an error code. It must not block. The runtime sets req.Ticket. req.Body must not change
// until done is called.
func (r *Runtime) Submit(partition int32, req Request, done func(response any, code errcode.Code)) {
	if !r.post(func() { r.serve(partition, req, done) }) {
		done(nil, errcode.CoordinatorNotAvailable)
	}
}

// SubmitAll sends a request to every shard, and calls done once with all replies, by partition. A shard that is loading
// replies with an error code.
func (r *Runtime) SubmitAll(req Request, done func(replies map[int32]Reply)) {
	if !r.post(func() { r.serveAll(req, done) }) {
		done(nil)
	}
}

// Broadcast sends a request without a response to every shard, in the order of the calls. A shard that is loading
// handles it afterwards.
func (r *Runtime) Broadcast(body any) { r.post(func() { r.broadcast(body) }) }

// WriteMarker appends a transaction marker to a partition's log. done is called once, usually on the runtime's
// goroutine, and must not block. It gets no error once the marker is below the high watermark. Otherwise it gets the
// log's error, NOT_COORDINATOR or COORDINATOR_LOAD_IN_PROGRESS.
func (r *Runtime) WriteMarker(partition int32, m Marker, done func(errcode.Code)) {
	if !r.post(func() { r.writeMarker(partition, m, done) }) {
		done(errcode.CoordinatorNotAvailable)
	}
}

// Elect makes this broker the coordinator of a partition in a leader epoch, and loads its log. It ignores an epoch that
// is not higher than the known one.
func (r *Runtime) Elect(partition, epoch int32) { r.post(func() { r.elect(partition, epoch) }) }

// Resign drops a partition's shard. Waiting requests get NOT_COORDINATOR.
func (r *Runtime) Resign(partition int32) {
	r.post(func() { r.drop(partition, errcode.NotCoordinator) })
}

// Reload drops a partition and loads it again under the same epoch, as if the leadership had moved away and back.
func (r *Runtime) Reload(partition int32, done func()) {
	if !r.post(func() {
		if s := r.shards[partition]; s != nil {
			r.drop(partition, errcode.NotCoordinator)
			r.elect(partition, s.epoch)
		}
		done()
	}) {
		done()
	}
}

// Committed reports a partition's new high watermark, which releases the replies that waited for it.
func (r *Runtime) Committed(partition int32, highWatermark int64) {
	r.post(func() {
		if s := r.shards[partition]; s != nil {
			s.committed = max(s.committed, highWatermark)
			r.release(s)
		}
	})
}

// Close stops the runtime. Waiting and later requests get COORDINATOR_NOT_AVAILABLE. It returns when every goroutine
// has ended. Further calls do nothing.
func (r *Runtime) Close() {
	r.closing.Do(func() {
		r.inbox.Close()
		close(r.stop)
	})
	<-r.done
	r.loaders.Wait()
}

// post adds work for the loop; false when the runtime is closed.
func (r *Runtime) post(f func()) bool { return r.inbox.Post(f) == nil }

// run is the loop; it ends by Close.
func (r *Runtime) run() {
	defer close(r.done)
	timer := time.NewTimer(time.Hour)
	defer timer.Stop()
	for {
		timer.Stop()
		if t := r.deadline(); !t.IsZero() {
			timer.Reset(time.Until(t))
		}
		select {
		case <-r.inbox.Ready():
			r.inbox.Drain()
		case <-timer.C:
			r.tick()
		case <-r.stop:
			r.end()
			return
		}
	}
}

// end fails all waiting requests. It also runs the work posted before Close, because that may have a callback to call.
func (r *Runtime) end() {
	for partition := range r.shards {
		r.drop(partition, errcode.CoordinatorNotAvailable)
	}
	r.inbox.Drain()
}

func (r *Runtime) deadline() (next time.Time) {
	for _, s := range r.shards {
		if s.active {
			next = wait.Earlier(next, wait.Earlier(s.machine.Deadline(), s.expires))
		}
	}
	return next
}

// tick runs the due timers. Each gets its own Result, so one failed append does not affect the others.
func (r *Runtime) tick() {
	now := time.Now()
	for _, s := range r.shards {
		r.expire(s, now)
		for s.active {
			t := s.machine.Deadline()
			if t.IsZero() || now.Before(t) {
				break
			}
			var out Result
			s.machine.Tick(now, &out)
			r.applyResult(s, now, &out)
		}
	}
}
