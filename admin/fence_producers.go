package admin

import (
	"context"
	"math"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/wire/message"
)

// FencedProducer is a row of FenceProducers.
type FencedProducer struct {
	ID            string // the transactional id
	ProducerID    int64  // after fencing
	ProducerEpoch int16  // after fencing
	Err           error
}

// FenceProducers stops the current producers of transactional ids, as if a new producer had started with the same id. Open
// transactions are aborted. The old producer gets an error at its next request. An id that does not exist is created.
func (a *Admin) FenceProducers(ctx context.Context, ids ...string) ([]FencedProducer, error) {
	ids = unique(ids)
	rows := make([]FencedProducer, len(ids))
	errs := a.atCoordinators(ctx, client.TransactionCoordinator, ids, func(ctx context.Context, at client.Node, some []int, errs []error) {
		a.sideBySide(len(some), func(n int) {
			i := some[n]
			rows[i], errs[i] = a.fence(ctx, at.ID, ids[i])
		})
	})
	for i, err := range errs {
		rows[i].ID, rows[i].Err = ids[i], err
	}
	return rows, outcome(ctx, errs)
}

// fence sends InitProducerId for the id, which bumps its epoch. While the coordinator aborts an open transaction, it
// returns CONCURRENT_TRANSACTIONS, and the caller retries.
func (a *Admin) fence(ctx context.Context, broker int32, id string) (FencedProducer, error) {
	req := message.NewInitProducerIdRequest()
	req.TransactionalId, req.TransactionTimeoutMs = &id, a.fencingTimeout()
	resp, err := once[*message.InitProducerIdResponse](ctx, a, broker, 0, req)
	if err != nil {
		return FencedProducer{}, err
	}
	return FencedProducer{ProducerID: resp.ProducerId, ProducerEpoch: resp.ProducerEpoch}, rowError("fence the producer of", id, resp.ErrorCode, nil)
}

// fencingTimeout returns the transaction timeout for InitProducerId. It has no effect, because no transaction follows.
// Kafka's Admin also sends request.timeout.ms here.
func (a *Admin) fencingTimeout() int32 {
	return int32(min(max(a.cl.Config().RequestTimeout.Milliseconds(), 1), math.MaxInt32))
}

// ForceTerminateTransaction aborts the open transaction of a transactional id and fences its producer. It also aborts
// transactions that are prepared for a two-phase commit. Unlike FenceProducers, it does not create an id: the error then
// matches errcode.TransactionalIdNotFound (with brokers from 3.0 on).
func (a *Admin) ForceTerminateTransaction(ctx context.Context, id string) error {
	if _, err := a.DescribeTransactions(ctx, id); err != nil && !unsupported(err) {
		return err
	}
	_, err := a.FenceProducers(ctx, id)
	return err
}
