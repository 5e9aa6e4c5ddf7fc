package claims

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer/internal/machine"
	"github.com/ottla-kafka/ottla/consumer/internal/output"
	"github.com/ottla-kafka/ottla/consumer/internal/progress"
	"github.com/ottla-kafka/ottla/consumer/internal/topics"
	producerseam "github.com/ottla-kafka/ottla/producer/seam"
)

// A sender makes the commits of a group as transactions, one at a time, while the pump of a Transform is installed.
//
// It has no queue of offsets. Each transaction takes what the claims have when it begins, so it cannot carry an offset
// from before a seek or of a former claim. A caller that needs a commit waits until its claims owe none.
type sender struct {
	Transactions
	g *Group

	ctx    context.Context // ends with the pump, the group, or Transform.Failed
	cancel context.CancelFunc
	ended  chan struct{} // closed when run has returned
	wake   chan struct{} // capacity 1: there is something to commit
	urgent chan struct{} // capacity 1: it must not wait for the interval

	ready   atomic.Int64                      // see output.Limit
	window  atomic.Pointer[output.Window]     // never nil; only run changes it
	count   uint64                            // of the transactions so far; protected by Group.mu
	backlog atomic.Pointer[progress.Obstacle] // see noteBacklog

	// Only run uses these.
	rejectedInARow map[string]int // for each topic, the inputs whose output it has rejected since it has accepted any
	unexplained    int            // rejected transactions in a row in which no input was found to be the cause
}

// offsetsEvery is the least interval in which a sender looks for offsets that have moved without output.
const offsetsEvery = time.Second

func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

func forget(c chan struct{}) {
	select {
	case <-c:
	default:
	}
}

// startSender starts the group's sender. g.order is held, so all plain commits that were chosen are queued.
func startSender(g *Group, t Transactions) *sender {
	s := &sender{Transactions: t, g: g, ended: make(chan struct{}), rejectedInARow: map[string]int{},
		wake: make(chan struct{}, 1), urgent: make(chan struct{}, 1)}
	s.window.Store(&output.Window{})
	s.ctx, s.cancel = context.WithCancel(t.Failed)
	if !g.work.Go(s.run) { // ends with s.ctx
		s.cancel()
		close(s.ended)
	}
	return s
}

// finish makes the last commit of the pump, and stops the sender. It cannot leave that commit to Close, which has no
// session. If ctx ends first, the session ends the open transaction by itself.
func (s *sender) finish(ctx context.Context, claims []*Claim) error {
	if !s.g.closing() {
		s.g.awaitReplaced(ctx)
	}
	err := s.flush(ctx, claims)
	s.cancel()
	<-s.ended
	if s.Failed.Err() != nil {
		return nil // the caller has that error already
	}
	return err
}

func (s *sender) run() {
	defer close(s.ended)
	defer s.g.changed.Notify()
	defer context.AfterFunc(s.g.ctx, s.cancel)()
	defer s.Session.Idle(s.g.Config.ID)

	// The coordinator keeps the commit that it receives last, so a plain one must not arrive after a transaction's.
	_ = s.g.commit(s.ctx, nil)
	for s.ctx.Err() == nil {
		forget(s.wake)
		forget(s.urgent)
		idle := s.replaceRejected()
		began := time.Now()
		x := s.choose(s.room())
		err := s.send(x)
		s.noteBacklog(x, began, err)
		s.Readmit()
		if err != nil || x.cut {
			continue
		}

		// The interval counts from the last output, so the first one after a quiet time is committed at once.
		if x.hasOutput() && !s.sleep(s.every-time.Since(began), nil) {
			continue
		}
		s.sleep(idle-time.Since(began), s.wake)
	}
}

// room returns how many bytes the next transaction may take.
func (s *sender) room() int64 {
	window := s.window.Load()
	if s.g.closing() {
		return min(s.Session.Room(), window.LastRoom())
	}
	return min(s.Session.Room(), window.Room())
}

// sleep reports whether all of d has passed. It ends early for an urgent commit, and for wake, which may be nil.
func (s *sender) sleep(d time.Duration, wake chan struct{}) bool {
	select {
	case <-time.After(d):
		return true
	case <-wake:
	case <-s.urgent:
	case <-s.ctx.Done():
	}
	return false
}

// send makes one attempt to commit a transaction.
func (s *sender) send(x *transaction) error {
	if len(x.offsets) == 0 {
		s.Session.Idle(s.g.Config.ID)
		s.g.changed.Notify() // a claim that was left out owes nothing
		return nil
	}
	timing, again, err := s.Writer.Write(s.ctx, x.topics, x.records, s.g.Config.ID, x.offsets, x.owner)
	if err == nil {
		s.noteAccepted(x)
		if freed := x.committed(); freed > 0 {
			window := *s.window.Load()
			window.Committed(freed, timing, s.Session.CommitTime(), s.Session.Room())
			s.window.Store(&window)
		}
		return nil
	}

	if again && producerseam.IsRejection(err) {
		if final := s.findRejected(x, err); final != nil {
			s.g.Config.Client.Logger().Error("kafka transactions: stopped, because a retry cannot help",
				"transactional.id", s.ID, "error", final)
			again, err = false, final
		}
	}
	x.failed()
	if again {
		s.lowerRoom(x, err)
	} else if s.ctx.Err() == nil {
		s.Fail(err)
	}
	return err
}

// flush commits at once what the claims have finished, and waits for that. They finish nothing more.
func (s *sender) flush(ctx context.Context, claims []*Claim) error {
	signal(s.urgent)
	owing := slices.Clone(claims)
	s.g.waitUntil(ctx, func() bool {
		owing = slices.DeleteFunc(owing, func(cl *Claim) bool { return !cl.owesTransaction() })
		return len(owing) == 0 || s.ctx.Err() != nil
	})
	if len(owing) == 0 {
		return nil
	}

	cause := context.Cause(s.ctx)
	if cause == nil {
		cause = s.Session.Interrupted(ctx)
	}
	for _, cl := range owing {
		s.g.Config.Driver.Note(machine.NoticeCommitFailed, cl.TopicPartition, "finished records are not committed", cause)
	}
	return fmt.Errorf("consumer: group %q: no transaction has committed the finished records of %s, "+
		"so the handler may get them again: %w", s.g.Config.ID, topics.Format(partitionsOf(owing)), cause)
}

// noteBacklog keeps a wait while each transaction is full, and leaves output for the next one. Neither the producer nor
// the session waits for long then, but the output does.
func (s *sender) noteBacklog(x *transaction, began time.Time, failure error) {
	if failure != nil || !x.cut {
		s.backlog.Store(nil)
		return
	}
	topic, brokers := x.destination()
	err := fmt.Errorf("output waits for earlier transactions: the last one was full, and has taken %s to write to topic %s at %s",
		time.Since(began).Round(time.Millisecond), topic, brokers)
	o := progress.Obstacle{Wait: client.Wait{Role: "transaction", Topic: topic, Partition: -1, Since: began, Cause: "slow",
		Err: err, Hint: "check the bandwidth to the brokers, and the client's quota"}}
	if earlier := s.backlog.Load(); earlier != nil {
		o.Since = earlier.Since
	}
	s.backlog.Store(&o)
}

// hurry reports whether output waits for a commit, and makes that urgent. g.mu is held.
func (s *sender) hurry() bool {
	for _, cl := range s.g.claims {
		if cl.Held != nil && cl.Held.awaitsCommit() && cl.transactionErr() == nil {
			signal(s.urgent)
			return true
		}
	}
	return false
}
