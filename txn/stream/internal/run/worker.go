package run

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/consumer/seam"
	"github.com/ottla-kafka/ottla/groupmember"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/txn/internal/hooks"
	"github.com/ottla-kafka/ottla/txn/stream/internal/machine"
	"github.com/ottla-kafka/ottla/txn/stream/internal/placement"
)

// worker processes the tasks that the group gives its member.
type worker struct {
	*instance
	ctx   context.Context // ends when the worker is to stop
	life  context.Context // ends stopGrace later; it bounds the last commit
	id    string          // transactional
	inbox wait.Inbox      // its senders have a few calls for each task at most
	err   error           // ends the worker

	member   *groupmember.Member
	session  *txn.Session
	consumer *consumer.Consumer
	helpers  sync.WaitGroup
	starters sync.WaitGroup // see noteStart
	watchdog watchdog

	tasks      []*task // sorted
	inputs     map[client.TopicPartition]*input
	compacted  map[string]bool            // by topic; see isCompacted
	placements map[string]placement.Watch // by topic; see checkPlacement
	fetched    map[string]uint            // records by topic; see checkFirstKeys
	first      int                        // the stage task that goes first in the next iteration

	transaction
	sessionTimeout time.Duration // of its transactions
	confirming     bool
	confirmAfter   int64
}

const (
	// stopGrace is how long the last commit may take.
	stopGrace = 10 * time.Second
	// idleWait is the longest wait of a worker, in milliseconds.
	idleWait = 1000
	// transactionTimeout is that of Kafka Streams. Readers wait this long for the transaction of a dead worker.
	transactionTimeout = 10 * time.Second
)

// work runs worker n. It returns nil if ctx has ended, and all work is committed.
func work(ctx context.Context, i *instance, n int) error {
	life, end := context.WithCancel(context.WithoutCancel(ctx))
	w := &worker{instance: i, ctx: ctx, life: life, inputs: map[client.TopicPartition]*input{},
		compacted: map[string]bool{}, placements: map[string]placement.Watch{}, fetched: map[string]uint{}}
	defer w.helpers.Wait()
	defer end()
	defer w.starters.Wait()               // even a short run must leave its start record
	defer context.AfterFunc(ctx, func() { // ends with the worker
		w.due.Store(true)
		_ = wait.Sleep(life, stopGrace)
		end()
	})()
	group := w.groupOptions(n)
	err := w.newSession()
	if err != nil {
		return w.unlessStopped(err)
	}
	defer func() { _ = w.session.Shutdown(life) }() // the broker aborts what is open
	if err := hooks.CheckCoordinator(ctx, w.session, i.app); err != nil {
		return w.unlessStopped(err)
	}

	w.consumer, err = consumer.New(i.cl, noPartitions, consumer.Isolation(consumer.ReadCommitted), consumer.From(consumer.Earliest))
	if err != nil {
		return err
	}
	defer w.consumer.Close()
	w.member, err = groupmember.Start(i.cl, group...)
	if err != nil {
		return err
	}
	defer w.leave()
	w.loop()
	return w.err
}

// errUnwound ends a worker whose stack unwinds. After a panic, the process ends before Run can return it.
var errUnwound = errors.New("a function of the application has panicked, or has called runtime.Goexit")

// loop works until the worker is to stop. Only then does it commit: an unwinding stack has left half a record.
func (w *worker) loop() {
	stopped := false
	defer func() {
		if !stopped {
			w.unwind()
		}
	}()
	for w.ctx.Err() == nil && w.err == nil {
		w.iterate()
	}
	w.finish()
	stopped = true
}

func (w *worker) unlessStopped(err error) error {
	if w.ctx.Err() != nil {
		return nil
	}
	return err
}

func (w *worker) fail(err error) {
	if w.err == nil {
		w.err = err
	}
}

// groupOptions returns the options of the member, and chooses the transactional id.
func (w *worker) groupOptions(n int) []groupmember.Option {
	app, cfg := w.app, w.groupConfig()
	options := slices.Clone(w.Group)
	w.id = w.transactionalID(n)
	if cfg.InstanceID != "" {
		options = append(options, groupmember.InstanceID(workerID(cfg.InstanceID, n)))
	}
	if level, _, _ := w.cl.Feature("group.version"); cfg.Protocol == groupmember.ProtocolClassic ||
		(cfg.Protocol == groupmember.ProtocolAuto && level == 0) {
		options = slices.Insert(options, 0, groupmember.Assignors(groupmember.CooperativeSticky()))
	}
	return append(options, groupmember.Group(app), groupmember.Listener(listener{w}), func(c *groupmember.Config) {
		c.Topics, c.Pattern = []string{w.layout.Plan.TasksTopic()}, ""
		c.OnEnd = func(err error) { w.inbox.Post(func() { w.fail(w.unlessStopped(err)) }) }
	})
}

// workerID returns the instance id of worker n.
func workerID(instanceID string, n int) string {
	if n == 0 {
		return instanceID
	}
	return fmt.Sprint(instanceID, "-", n+1)
}

// timeout returns the default of the transaction timeout. Under load, each transaction lasts as long as CommitEvery.
func (c Config) timeout() time.Duration { return max(transactionTimeout, 2*c.CommitEvery) }

func (w *worker) newSession() error {
	options := append([]txn.Option{txn.TransactionTimeout(w.timeout())}, w.Session...)
	var timeout time.Duration
	options = append(options, func(c *txn.Config) { // a lost request can be sent again within the transaction
		timeout = c.Timeout
		c.Producer.RequestTimeout = min(c.Producer.RequestTimeout, c.Timeout/2)
	})

	for {
		s, err := txn.New(w.ctx, w.cl, w.id, options...)
		if err == nil && timeout <= w.CommitEvery {
			s.Abandon()
			return fmt.Errorf("CommitEvery is %s, so each transaction would exceed its timeout of %s: lower the first, "+
				"or raise txn.TransactionTimeout", w.CommitEvery, timeout)
		}
		if err == nil {
			w.session, w.sessionTimeout = s, timeout
			return nil
		}
		final := txn.Class(err) != txn.Abortable || hooks.IsPermanent(err) || errors.Is(err, client.ErrClosed)
		if final || wait.Sleep(w.ctx, time.Second) != nil {
			return err
		}
	}
}

// iterate processes what is queued, commits if it is time, and waits for more.
func (w *worker) iterate() {
	w.inbox.Drain()
	if w.err != nil {
		return
	}
	now := clock()
	w.open()
	more := w.step(now)
	if w.isDue() {
		w.finish()
	}
	now = clock()
	wake := w.plan(now)
	if more {
		wake = now
	}
	if w.err == nil {
		w.poll(min(wake, w.deadline(now)))
	}
}

// step lets each stage task work. It reports whether work may be left.
func (w *worker) step(now int64) (more bool) {
	stages := len(w.layout.Plan.Stages)
	count, first := len(w.tasks)*stages, w.first
	if now < w.pausedUntil {
		return false
	}
	defer w.rest()
	for i := range count {
		at := (first + i) % count
		t := w.tasks[at/stages]
		if t.core == nil || time.Now().Before(t.resumes()) {
			continue
		}
		st := t.core.StageTasks[at%stages]
		w.watch(t, st)
		more, failure := st.Step(now)
		if failure != nil && !w.failed(t, failure) {
			return true
		}
		if more && failure == nil {
			w.first = at + 1 // a backlog must not starve the other stage tasks
			return true
		}
	}
	return false
}

// failed handles a failure of a task. It reports whether the transaction continues.
func (w *worker) failed(t *task, f *machine.Failure) bool {
	cause := w.abortableError()
	switch {
	case cause != nil:
		w.abort(cause)
		return false
	case w.ctx.Err() != nil: // a handler may have failed only because its context has ended
	case f.Diverted || f.Postponed:
	case f.Retried:
		t.retryAt = time.Now().Add(f.Delay)
		seam.CountStreamFailures(w.cl, w.app, 1, 0)
		t.failure = fmt.Errorf("a task waits for a retry: %w", f)
		w.warn(0, "a task waits for a retry", "task", t.number, "delay", f.Delay, "error", f)
		if f.Clean {
			return true
		}
	case f.Down:
		t.failure = fmt.Errorf("a task waits for another system: %w", f)
		if isMisfit(f) { // the whole task waits, since it sorts the records of its partitions
			t.failure = fmt.Errorf("a task waits for a record that does not fit: %w", f)
		}
		if t.outage.Failed(time.Now(), true, f.Delay) {
			if u, ok := errors.AsType[*machine.Undecoded](f); ok {
				seam.ShowRecords(w.ctx, w.cl, u.Cause, u.Decode)
			}
		}
		if f.Clean {
			return true
		}
	default:
		if !f.Clean {
			w.undo()
		}
		w.endWith(t.number, f)
		return false
	}

	if f.Clean {
		w.finish() // the records before it need not be processed again
	} else {
		w.undo()
	}
	return false
}

// isMisfit reports whether err says that the schema of a record does not fit the program.
func isMisfit(err error) bool {
	whole, _, _ := seam.Classify(err, 0)
	return whole.Misfit
}

// plan starts what the tasks wait for, publishes their status, and returns when to step them again.
func (w *worker) plan(now int64) (wake int64) {
	wake = now + idleWait
	var confirm []client.TopicPartition
	for _, t := range w.tasks {
		if t.core == nil {
			continue
		}
		needs := t.core.Plan(now)
		if time.Now().Before(t.resumes()) {
			needs = machine.Needs{Wake: t.resumes().UnixMilli() + 1}
		} else if t.outage.On() && time.Since(t.outage.Next()) > w.CommitEvery+time.Second { // it has not failed again
			t.outage = seam.Outage{}
		}
		wake, confirm = min(wake, needs.Wake), append(confirm, needs.Confirm...)
		w.report(t, needs, now)
	}
	return max(min(wake, w.confirm(confirm, now)), min(w.pausedUntil, now+idleWait))
}

// leave gives all tasks up, and leaves the group.
func (w *worker) leave() {
	left, done := context.WithCancel(context.Background())
	w.helpers.Go(func() { // ends with life at the latest
		defer done()
		if err := w.member.Shutdown(w.life); err != nil {
			w.log.Warn("kafka streams: leaving the group", "error", err)
		}
	})
	for last := false; !last; {
		waiting, cancel := w.inbox.Waiting(left)
		<-waiting.Done()
		cancel()
		last = left.Err() != nil
		w.inbox.Drain()
	}
	for len(w.tasks) > 0 {
		w.drop(w.tasks[0].number)
	}
}
