//go:build explore

package sdk

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/consumer"
)

var groupNames = [2]string{"billing", "shipping"}

const smallFetch = 4 << 10 // fetch.max.bytes with setup.Small

// reader is one consumer, and the goroutine that reads from it.
type reader struct {
	w       *world
	p       *process
	c       *consumer.Consumer
	sub     *subscription
	way     step // the last step "read"
	cancel  context.CancelFunc
	stopped chan struct{}   // nil while no goroutine reads
	removed map[int32]int64 // the position at which a partition was removed
	paused  map[int32]int   // by how many steps

	toConfirm   chan consumer.Record // for confirmLate
	freeSince   time.Time            // since when nothing can delay a retry
	unreadAt    time.Time            // when no call was last seen to read
	excusedAt   time.Time            // when Health last had a cause to complain
	pauseSeenAt time.Time            // when a partition was last seen to be paused

	// With world.mu.
	closed     bool
	quit       bool          // the next handler ends the reading
	failures   int           // so many handlers fail
	retryAfter time.Duration // of these failures
	hangUntil  time.Time
	downUntil  time.Time
	downCalls  int       // since the outage or the reading began
	handlers   int       // under way
	active     time.Time // when reading began, or a handler last ended
	lastErr    error
	life       int                 // of the last record; -1 before the first
	owned      map[int32]time.Time // since when a partition is read without a pause

	// With world.mu: what steps have requested of the handlers.
	hangsOneKey bool
	decoderDown bool // the decoder reports the outage, if there is one
	brokenUntil time.Time
	restUntil   time.Time
	panics      bool // the next handler does
	returns     bool // the next handler of Serve does

	// With world.mu: what the handlers have done.
	began         time.Time // the last call that reads
	slowUntil     time.Time // a handler that is not quick runs until then
	calls         []*call   // the oldest first
	open          []*call   // deliveries
	pipeCalls     int       // of PipeBatches
	failing       bool      // a record has failed since the last success
	lettersInARow int
	lastLetter    time.Time
	successes     int
	broken        int // dead letters with errBroken
	firstBroken   time.Time
	resting       bool
	unserved      []unserved
	commitErr     error               // of the last commit of a handler
	committedTo   map[int32]int64     // by any commit
	pausedAt      map[int32]time.Time // by Pause; the group has not taken the partition since
	sought        map[int32]*input    // see expectAgain
	finished      []memory
	kept          []consumer.Record // by a planted bug
}

func (w *world) reader(who int) *reader {
	if p := w.processes[who]; p != nil {
		return p.reader
	}
	return nil
}

func (w *world) openReader(who int) *reader {
	p := w.process(who)
	if p.reader != nil {
		return p.reader
	}
	r := &reader{w: w, p: p, sub: w.subscribe(who), life: -1, removed: map[int32]int64{}, paused: map[int32]int{},
		owned: map[int32]time.Time{}, pausedAt: map[int32]time.Time{}, committedTo: map[int32]int64{}, sought: map[int32]*input{},
		toConfirm: make(chan consumer.Record), excusedAt: time.Now()}
	var err error
	if r.c, err = consumer.New(p.cl, r.options()...); err != nil {
		panic(fmt.Sprintf("%v\n%v", err, w.program))
	}
	p.reader = r
	return r
}

func (r *reader) options() []consumer.Option {
	w := r.w
	opts := []consumer.Option{consumer.OnEvent(r.event), consumer.MaxWait(fetchWait), func(c *consumer.Config) {
		c.APITimeout = apiTimeout
	}}
	with := func(wanted bool, more ...consumer.Option) {
		if wanted {
			opts = append(opts, more...)
		}
	}
	with(w.Small, consumer.MaxBytes(smallFetch), consumer.MaxPartitionBytes(smallFetch/2))
	with(w.hasGroup(), consumer.MaxPollInterval(maxPollInterval))
	with(w.plants("fetches do not wait"), consumer.MaxWait(ms))
	with(w.Intercept, consumer.Intercept(intercept))
	with(w.plants("an interceptor runs twice"), consumer.Intercept(intercept))
	with(w.Reuse && !w.shares(), consumer.ReuseMemory())
	with(w.Committed, consumer.Isolation(consumer.ReadCommitted))
	with(!w.Committed || w.plants("aborted records are read"), consumer.Isolation(consumer.ReadUncommitted))
	if w.shares() {
		return append(opts, consumer.ShareGroup(r.sub.group), consumer.Topics(inputTopic))
	}
	from := map[string]consumer.Where{"": consumer.Earliest, "latest": consumer.Latest, "nearest": consumer.Nearest,
		"fail": consumer.Fail}
	with(true, consumer.From(from[w.From]))
	with(w.Adopt, consumer.OnTopicReplaced(consumer.ReplacedAdopt))
	with(!w.Adopt, consumer.OnTopicReplaced(consumer.ReplacedStop))
	with(w.UntilEnd, consumer.UntilEnd())
	with(w.hasGroup(), consumer.Group(r.sub.group), consumer.AutoCommit(sec), consumer.OnCommit(r.committed))
	with(w.hasGroup(), consumer.MaxUnacknowledged(w.Buffer))
	with(w.Manual && w.hasGroup(), consumer.ManualCommit())
	with(w.Static && w.joins(), consumer.InstanceID(clientID(r.p.who)))
	with(w.Group == "consumer", consumer.GroupProtocol("consumer"))
	if assignor := map[string]string{"classic": "range", "cooperative": "cooperative-sticky"}[w.Group]; assignor != "" {
		with(true, consumer.GroupProtocol("classic"), consumer.Assignors(assignor), consumer.SessionTimeout(sessionTimeout),
			consumer.HeartbeatInterval(2*sec))
	}
	for i := range int32(w.input.partitions) {
		with(w.assigns(), consumer.Assign(inputTopic, i))
	}
	with(!w.assigns() && w.Pattern, consumer.Pattern(w.pattern()))
	with(!w.assigns() && !w.Pattern, consumer.Topics(inputTopic))
	return opts
}

func (w *world) pattern() string {
	if w.matchesLetters() {
		return "ord.*|" + deadTopic
	}
	return "ord.*"
}

func (r *reader) memberID() string { return r.c.Membership().Generation.MemberID }

// idle reports whether no handler is running or about to hang.
func (r *reader) idle() bool {
	r.w.mu.Lock()
	defer r.w.mu.Unlock()
	return r.handlers == 0 && !r.resting && time.Now().After(r.hangUntil)
}

func (r *reader) reading() bool {
	select {
	case <-r.stopped:
		return false
	default:
		return r.stopped != nil
	}
}

// read ends the reading that is under way, and begins in another way. After an error it reads again, as a service
// would.
func (w *world) read(s step) {
	r := w.openReader(s.Who)
	if r.stop(); !w.reads(s.How) {
		s.How = ways[0]
	}
	ctx, cancel := context.WithCancel(w.ctx)
	stopped := make(chan struct{})
	r.way, r.cancel, r.stopped = s, cancel, stopped
	w.locked(func() { r.quit, r.active = false, time.Now() })
	if s.Commit == "late" {
		w.work.Go(func() { r.confirmLate(ctx) }) // ends with ctx
	}
	w.work.Go(func() { // ends with ctx
		defer close(stopped)
		for again := true; again && ctx.Err() == nil; again = again && wait(ctx, sec) {
			err := recovering(func() error { return r.readOnce(ctx, s) })
			if err != nil && ctx.Err() == nil {
				r.report(fmt.Errorf("%s returned: %w", s.How, err))
			}
			w.locked(func() { again, r.active = !r.closed && !(r.quit && errors.Is(err, errQuit)), time.Now() })
			w.locked(func() { r.unserved = nil })
			again = again && !errors.Is(err, consumer.ErrClosed)
		}
	})
}

func (r *reader) stop() {
	if r.stopped == nil {
		return
	}
	r.cancel()
	if !within(3*apiTimeout, func() { <-r.stopped }) {
		r.w.fail("bounds: reading goes on after its ctx ended", r.way.How, "%s has not returned after %v", r.way.How,
			3*apiTimeout)
	}
	r.stopped = nil
}

// report takes an error of reading, and does what its documentation advises: a halted partition needs a Seek,
// and a session that still has the consumer must be closed.
func (r *reader) report(err error) {
	r.p.notify("ERROR " + err.Error())
	r.w.locked(func() { r.lastErr = err })
	if r.w.matchesLetters() && strings.Contains(err.Error(), "reads") && strings.Contains(err.Error(), deadTopic) {
		_ = r.c.Subscribe(inputTopic) // the pattern is refused; this fails only if the consumer is closed
	}
	if errors.Is(err, consumer.ErrInTransaction) {
		r.p.dropSession("pipe")
	}
	for _, state := range r.c.Partitions() {
		for _, halts := range []error{consumer.ErrTopicReplaced, consumer.ErrTruncated, consumer.ErrOutOfRange,
			consumer.ErrNoPosition} {
			if errors.Is(state.Halted, halts) {
				r.w.locked(func() { r.sub.rewound = true })
				r.w.log("%s: SeekToBeginning(%v)", clientID(r.p.who), state.TopicPartition)
				_ = r.c.SeekToBeginning(state.TopicPartition) // the group may have taken the partition meanwhile
			}
		}
	}
}
