package claims

import (
	"context"
	"iter"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/consumer/internal/output"
	"github.com/ottla-kafka/ottla/groupmember"
	"github.com/ottla-kafka/ottla/producer"
)

// A Transactor is the transactional session that commits for txn.Session.Transform. It is safe for concurrent use.
type Transactor interface {
	// Settings returns the transactional id, the interval of the commits, and the bytes that output may take in memory.
	Settings() (id string, every time.Duration, memory int64)
	// OnEnd calls f with the reason when the session ends, unless stop is called first.
	OnEnd(f func(error)) (stop func() bool)
	// Prepare returns what the producer's interceptors make of a record, and fails if the producer would reject that.
	// Unless end is nil, it has to get the record's outcome, once.
	Prepare(ctx context.Context, r *producer.Record) (_ *producer.Record, end func(producer.Ack, error), err error)
	// CheckLetter fails if the producer would reject a dead letter or a retry record.
	CheckLetter(ctx context.Context, r *producer.Record) error
	// Room returns how many bytes the next transaction may take.
	Room() int64
	// CommitTime returns how long a transaction should take at most.
	CommitTime() time.Duration
	// Transact writes prepared records and offsets in one transaction. topics are those of the records. Each record
	// comes with the place for its acknowledgement, or nil. owner returns the member's generation, or an error if a
	// partition is gone.
	//
	// again means that the transaction is certainly not committed, and that the backoff before the next one has passed.
	// After any other error the outcome may be unknown, and the group must send no further transaction.
	Transact(ctx context.Context, topics []string, records iter.Seq2[*producer.Record, *producer.Ack], group string,
		offsets map[TopicPartition]Offset, owner func() (groupmember.Generation, error)) (again bool, err error)
	// Idle says that the group has nothing to commit, so an aborted transaction is no longer a wait.
	Idle(group string)
	// Undecided reports whether the session is still finding out whether the last transaction has committed.
	Undecided() bool
	// Interrupted returns the cause of a ctx that has ended, with the last errors of the records and of the coordinator.
	Interrupted(ctx context.Context) error
}

// Transform is what one call of txn.Session.Transform shares between its group and that of its retry topics.
type Transform struct {
	Session Transactor
	Writer  Writer // of Session
	ID      string // the transactional id
	// Failed ends with an error after which nothing more may be committed. Fail ends it.
	Failed context.Context
	Fail   context.CancelCauseFunc
	// DeadLettersUnlimited says that a topic which rejects all output would move all input to the dead-letter topic.
	DeadLettersUnlimited bool

	every          time.Duration
	memory, budget int64
	ofClient       *transformCount

	partitions, held atomic.Int64 // see output.Limit
	charged          atomic.Int64 // to the client's memory budget
}

// Transactions makes the commits of a pump those of a Transform.
type Transactions struct {
	*Transform
	// Readmit is called without a lock when Held.StartsBefore may have risen.
	Readmit func()
	// Reject is called without a lock. It returns the output that replaces a rejected one, or why there is none yet.
	Reject func(context.Context, Rejected) (*output.Output, Postponed)
	// SetsAside says that the trackers pass lists of their own to Held.Seal.
	SetsAside bool
	// SharesSession says that a consumer and its retry topics, which are two groups, take turns with their transactions.
	SharesSession bool
}

// transformCount counts the running transforms of a client, which share a quarter of its memory budget.
type transformCount struct{ atomic.Int64 }

// NewTransform begins a call. end ends it.
func NewTransform(cl *client.Client, session Transactor) (t *Transform, end func()) {
	t = &Transform{Session: session, Writer: writerOf(session), budget: cl.Config().MemoryBudget, ofClient: seam.SharedOf[transformCount](cl)}
	t.ID, t.every, t.memory = session.Settings()
	t.Failed, t.Fail = context.WithCancelCause(context.Background())
	t.ofClient.Add(1)
	stop := session.OnEnd(t.Fail)
	return t, func() {
		stop()
		t.ofClient.Add(-1)
	}
}

func (s *sender) limit() output.Limit {
	l := output.Limit{Bytes: s.memory, Partitions: s.partitions.Load(), Held: s.held.Load(), Ready: s.ready.Load(),
		Window: s.window.Load().Bytes()}
	if s.budget > 0 {
		l.Bytes = min(l.Bytes, s.budget/4/max(s.ofClient.Load(), 1))
	}
	return l
}
