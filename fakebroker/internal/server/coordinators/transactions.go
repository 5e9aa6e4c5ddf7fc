package coordinators

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/coordinator"
	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/logrecord"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/cluster"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/txnmarker"
	"github.com/ottla-kafka/ottla/fakebroker/internal/transaction"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// concurrentTxnWait is how long a request waits for the previous transaction to end. It equals the time that clients
// wait before they retry.
const concurrentTxnWait = 20 * time.Millisecond

// Transactions are the transaction coordinators of this broker.
//
//	handler ──Submit──► Runtime ──► transaction.Machine
//	   ▲                  ▲              │ SendMarkers, once the decision is committed
//	   │ NeedsProducerID: │              ▼
//	   └── resubmit with  │        txnmarker.Sender ──► partition leaders
//	       a new id       └──── MarkersWritten ──┘
type Transactions struct {
	Host
	Markers      *txnmarker.Sender
	producers    *ProducerIDs
	environment  atomic.Pointer[transaction.Environment] // for coordinators that load from now on
	incarnations atomic.Int64                            // counts the coordinators that were loaded
}

// NewTransactions starts the transaction coordinators. They load nothing until Apply elects them.
func NewTransactions(o *Options, w *txnmarker.Writer, ids *ProducerIDs) *Transactions {
	t := &Transactions{producers: ids, Host: Host{topic: cluster.TransactionsTopic,
		partitions: "transaction.state.log.num.partitions"}}
	t.Markers = txnmarker.NewSender(w, o.Brokers, func(partition int32, r coordinator.Request, done func(any, errcode.Code)) {
		t.Runtime.Submit(partition, r, done)
	})
	t.environment.Store(&transaction.Environment{Level: o.Metadata.Image().Feature(cluster.TransactionFeature),
		Config: o.Metadata.Config()})
	t.start(o, logrecord.TransactionLog, "transaction.state.log.load.buffer.size", "request.timeout.ms", func(partition, epoch int32) coordinator.Shard {
		return transaction.New(transaction.Options{
			Environment:       *t.environment.Load(),
			CoordinatorEpoch:  epoch,
			Incarnation:       t.incarnations.Add(1),
			ConcurrentWait:    concurrentTxnWait,
			SendMarkers:       func(m transaction.Markers) { t.Markers.Send(partition, m) },
			RequestProducerID: func(_ string, need transaction.NeedsProducerID) { t.giveProducerID(partition, need) },
			Changed:           t.changed,
			ProducerIDFloor:   o.ProducerIDFloor,
			TimeOfDay:         o.Replicas.TimeOfDay,
		})
	})
	return t
}

// Apply passes a new image to the coordinators: first the configs and the feature level, then the changes of
// leadership.
func (t *Transactions) Apply(img *image.Image, changes []image.TopicChange) {
	e := transaction.Environment{Level: img.Feature(cluster.TransactionFeature), Config: t.opts.Metadata.Config()}
	if old := t.environment.Load(); e != *old {
		t.environment.Store(&e)
		t.Runtime.Broadcast(e)
	}
	t.applyLeadership(changes, t.Markers.Drop)
}

// Close stops the coordinators and their markers, and ends all waits.
func (t *Transactions) Close() {
	t.Runtime.Close()
	t.Markers.Close()
	t.awaiting.Close()
}

// Submit sends a request to the coordinator of a transactional id. done gets the result and must not block.
func (t *Transactions) Submit(id string, body any, done func(result any, code errcode.Code)) {
	t.submit(t.PartitionOf(id), body, done)
}

// submit sends a request to the coordinator of a partition. If that needs a new producer id, it allocates one and sends
// the request again.
func (t *Transactions) submit(partition int32, body any, done func(result any, code errcode.Code)) {
	t.Runtime.Submit(partition, coordinator.Request{Body: body}, func(result any, code errcode.Code) {
		need, ok := result.(transaction.NeedsProducerID)
		if !ok {
			done(result, code)
			return
		}
		t.producers.Next(func(producerID int64, code errcode.Code) {
			if code != errcode.None {
				done(nil, code)
				return
			}
			t.submit(partition, need.With(producerID), done)
		})
	})
}

// giveProducerID supplies a producer id for a step that the coordinator started itself. After a failure, the
// coordinator's next periodic check repeats the step.
func (t *Transactions) giveProducerID(partition int32, need transaction.NeedsProducerID) {
	t.producers.Next(func(producerID int64, code errcode.Code) {
		if code == errcode.None {
			t.submit(partition, need.With(producerID), func(any, errcode.Code) {})
		}
	})
}

// Call is Submit for callers that wait. An error code of the coordinator is returned as the error.
func (t *Transactions) Call(ctx context.Context, id string, body any) (any, error) {
	return awaitResult(ctx, func(done func(any, errcode.Code)) { t.Submit(id, body, done) })
}
