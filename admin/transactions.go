package admin

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/wire/message"
)

// TransactionState is Kafka's name of the state of a transactional id. Newer brokers may have more states.
type TransactionState string

// The states of transactional ids. In a Prepare state the outcome is decided, and the brokers write it to the partitions. In
// the Empty and Complete states no transaction is open.
const (
	TransactionEmpty             TransactionState = "Empty"
	TransactionOngoing           TransactionState = "Ongoing"
	TransactionPrepareCommit     TransactionState = "PrepareCommit"
	TransactionPrepareAbort      TransactionState = "PrepareAbort"
	TransactionCompleteCommit    TransactionState = "CompleteCommit"
	TransactionCompleteAbort     TransactionState = "CompleteAbort"
	TransactionPrepareEpochFence TransactionState = "PrepareEpochFence"
	TransactionDead              TransactionState = "Dead"
)

// open reports whether a transaction has begun and not ended.
func (s TransactionState) open() bool {
	switch s {
	case TransactionEmpty, TransactionCompleteCommit, TransactionCompleteAbort, TransactionDead:
		return false
	}
	return true
}

// TransactionFilter selects transactional ids for ListTransactions. A zero field selects all.
type TransactionFilter struct {
	States      []TransactionState
	ProducerIDs []int64
	// LongerThan selects transactions that have been open for longer. It needs brokers from 3.8 on.
	LongerThan time.Duration
	// Pattern is a regular expression for the whole transactional id. It needs brokers from 4.1 on.
	Pattern string
}

// ListedTransaction is a row of ListTransactions.
type ListedTransaction struct {
	ID          string // the transactional id
	ProducerID  int64
	State       TransactionState
	Coordinator int32 // a broker id
}

// ListTransactions returns the transactional ids of the cluster, sorted by id, also those without an open transaction.
// If a broker does not respond, the error says so, and the rows hold the ids of the others. It needs brokers from 3.0
// on.
func (a *Admin) ListTransactions(ctx context.Context, filter TransactionFilter) ([]ListedTransaction, error) {
	return atBrokers(ctx, a, func(t ListedTransaction) string { return t.ID }, func(ctx context.Context, broker int32) ([]ListedTransaction, error) {
		return a.transactionsOf(ctx, broker, filter)
	})
}

// transactionsOf lists the transactional ids that one broker coordinates.
func (a *Admin) transactionsOf(ctx context.Context, broker int32, filter TransactionFilter) ([]ListedTransaction, error) {
	req := message.NewListTransactionsRequest()
	for _, s := range filter.States {
		req.StateFilters = append(req.StateFilters, string(s))
	}
	req.ProducerIdFilters = filter.ProducerIDs
	if filter.LongerThan > 0 {
		req.DurationFilter = filter.LongerThan.Milliseconds()
	}
	if filter.Pattern != "" {
		req.TransactionalIdPattern = &filter.Pattern
	}
	resp, err := once[*message.ListTransactionsResponse](ctx, a, broker, 0, adapt(req, adaptListTransactions))
	if err != nil {
		return nil, err
	}
	what := a.cl.BrokerName(broker)
	if err := rowError("list transactions of", what, resp.ErrorCode, nil); err != nil {
		return nil, err
	}
	if len(resp.UnknownStateFilters) > 0 {
		return nil, fmt.Errorf("list transactions of %s: the broker does not know the state %s", what, strings.Join(resp.UnknownStateFilters, ", "))
	}
	var rows []ListedTransaction
	for _, t := range resp.TransactionStates {
		if filter.LongerThan > 0 && !TransactionState(t.TransactionState).open() {
			continue
		}
		rows = append(rows, ListedTransaction{t.TransactionalId, t.ProducerId, TransactionState(t.TransactionState), broker})
	}
	return rows, nil
}

// Transaction is a row of DescribeTransactions: the state of one transactional id.
type Transaction struct {
	ID            string
	State         TransactionState
	ProducerID    int64
	ProducerEpoch int16
	Timeout       time.Duration // transaction.timeout.ms of the producer
	Start         time.Time     // when the open transaction started; zero if none is open
	// Partitions holds the partitions of the open transaction, sorted. In a Prepare state it holds those that still
	// lack their marker.
	Partitions  []TopicPartition
	Coordinator Broker
	Err         error
}

// Age returns how long the transaction has been open; 0 if none is open.
func (t Transaction) Age(now time.Time) time.Duration {
	if t.Start.IsZero() {
		return 0
	}
	return now.Sub(t.Start)
}

// DescribeTransactions returns transactional ids in the order of the arguments. If an id does not exist or has expired, its
// row has an error that matches errcode.TransactionalIdNotFound. It needs brokers from 3.0 on.
func (a *Admin) DescribeTransactions(ctx context.Context, ids ...string) ([]Transaction, error) {
	ids = unique(ids)
	rows := make([]Transaction, len(ids))
	errs := a.atCoordinators(ctx, client.TransactionCoordinator, ids, func(ctx context.Context, coordinator client.Node, some []int, errs []error) {
		req := &message.DescribeTransactionsRequest{TransactionalIds: at(ids, some)}
		resp, err := once[*message.DescribeTransactionsResponse](ctx, a, coordinator.ID, 0, req)
		if err != nil {
			setAll(errs, some, err)
			return
		}
		results := byName(resp.TransactionStates, func(t message.DescribeTransactionsResponseTransactionState) string { return t.TransactionalId })
		for _, i := range some {
			t, ok := results[ids[i]]
			errs[i] = resultError("describe transaction", ids[i], ok, t.ErrorCode, nil)
			if errs[i] == nil {
				rows[i] = describedTransaction(t)
			}
			rows[i].Coordinator = brokerOf(coordinator)
		}
	})
	for i, err := range errs {
		rows[i].ID, rows[i].Err = ids[i], err
	}
	return rows, outcome(ctx, errs)
}

func describedTransaction(t message.DescribeTransactionsResponseTransactionState) Transaction {
	row := Transaction{State: TransactionState(t.TransactionState), ProducerID: t.ProducerId, ProducerEpoch: t.ProducerEpoch,
		Timeout: time.Duration(t.TransactionTimeoutMs) * time.Millisecond}
	if t.TransactionStartTimeMs >= 0 && row.State.open() { // coordinators also report the start of a finished one
		row.Start = time.UnixMilli(t.TransactionStartTimeMs)
	}
	for _, topic := range t.Topics {
		for _, p := range topic.Partitions {
			row.Partitions = append(row.Partitions, TopicPartition{Topic: topic.Topic, Partition: p})
		}
	}
	slices.SortFunc(row.Partitions, TopicPartition.Compare)
	return row
}
