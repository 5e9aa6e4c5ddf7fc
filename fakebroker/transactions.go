package fakebroker

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/server"
	"github.com/ottla-kafka/ottla/fakebroker/internal/transaction"
)

// Transaction is a transactional id at one moment, as its coordinator sees it.
type Transaction struct {
	ID            string
	State         TransactionState // TransactionDead if the id does not exist
	ProducerID    int64            // of the current producer; -1 if there is none
	ProducerEpoch int16            // of the current producer; -1 if there is none
	Timeout       time.Duration    // transaction.timeout.ms of the producer
	Start         time.Time        // when the open or the last transaction started; zero if there was none
	Updated       time.Time        // when the id last changed; transactional.id.expiration.ms counts from then
	Partitions    []TopicPartition // of the open transaction, with those of __consumer_offsets
	Version       int16            // of the transaction protocol: 2 with KIP-890, else 0
	Commits       int              // committed transactions since the broker started or the coordinator was reloaded
	Aborts        int              // aborted transactions since then
	TimeOuts      int              // transactions that the coordinator aborted after their Timeout
	Fences        int              // transactions that the coordinator aborted for a new producer with the same id
}

// TransactionState is Kafka's name of the state of a transactional id.
type TransactionState string

// The states of a transactional id. In a Prepare state the outcome is decided, and the broker writes the markers.
const (
	TransactionEmpty          TransactionState = "Empty"
	TransactionOngoing        TransactionState = "Ongoing"
	TransactionPrepareCommit  TransactionState = "PrepareCommit"
	TransactionPrepareAbort   TransactionState = "PrepareAbort"
	TransactionCompleteCommit TransactionState = "CompleteCommit"
	TransactionCompleteAbort  TransactionState = "CompleteAbort"
	TransactionDead           TransactionState = "Dead"
)

// transactionOf copies the coordinator's view into the public type.
func transactionOf(v *transaction.View) *Transaction {
	if v == nil {
		return nil
	}
	return &Transaction{ID: v.ID, State: TransactionState(v.State.String()), ProducerID: v.ProducerID, ProducerEpoch: v.ProducerEpoch, Timeout: v.Timeout,
		Start: v.Start, Updated: v.Updated, Partitions: partitionsOf(v.Partitions), Version: v.Version,
		Commits: v.Commits, Aborts: v.Aborts, TimeOuts: v.TimeOuts, Fences: v.Fences}
}

// TransactionCheck is a condition for Cluster.AwaitTransaction.
type TransactionCheck func(*Transaction) bool

// TransactionIs checks the state. AwaitTransaction may miss a short state such as PrepareCommit.
func TransactionIs(state TransactionState) TransactionCheck {
	return func(t *Transaction) bool { return t.State == state }
}

// TransactionHas checks that the open transaction includes a partition.
func TransactionHas(topic string, partition int32) TransactionCheck {
	return func(t *Transaction) bool { return slices.Contains(t.Partitions, TopicPartition{topic, partition}) }
}

// TransactionCommits checks that at least n transactions were committed since the broker started. Consumers can read their
// records.
func TransactionCommits(n int) TransactionCheck {
	return func(t *Transaction) bool { return t.Commits >= n }
}

// TransactionAborts checks that at least n transactions were aborted since the broker started, by the producer or by the
// coordinator.
func TransactionAborts(n int) TransactionCheck {
	return func(t *Transaction) bool { return t.Aborts >= n }
}

// Transaction returns a transactional id. An id that does not exist has the State TransactionDead and is no error. An error
// means that the broker is stopped or still loads the id.
func (k *Cluster) Transaction(ctx context.Context, id string) (t *Transaction, err error) {
	err = atCoordinator(ctx, k, transactionsTopic, id, func(ctx context.Context, b *server.Broker) error {
		v, err := b.Transaction(ctx, id)
		t = transactionOf(v)
		return annotate("transaction", id, err)
	})
	return t, err
}

// Transactions returns all transactional ids, sorted by id.
func (k *Cluster) Transactions(ctx context.Context) (all []*Transaction, err error) {
	err = atAll(ctx, k, func(ctx context.Context, b *server.Broker) error {
		views, err := b.Transactions(ctx)
		if err != nil {
			return fmt.Errorf("fakebroker: transactions: %w", err)
		}
		for _, v := range views {
			all = append(all, transactionOf(v))
		}
		return nil
	})
	slices.SortFunc(all, func(a, b *Transaction) int { return strings.Compare(a.ID, b.ID) })
	return all, err
}

// AwaitTransaction waits until all checks are true at the same moment. It returns the transactional id as it was then.
func (k *Cluster) AwaitTransaction(ctx context.Context, id string, checks ...TransactionCheck) (t *Transaction, err error) {
	defer k.reporter.waiting("a state of transactional id %s", id)()
	err = atCoordinator(ctx, k, transactionsTopic, id, func(ctx context.Context, b *server.Broker) error {
		v, err := b.AwaitTransaction(ctx, id, func(v *transaction.View) bool {
			t := transactionOf(v)
			for _, check := range checks {
				if !check(t) {
					return false
				}
			}
			return true
		})
		t = transactionOf(v)
		return err
	})
	return t, err
}

// ExpireTransaction aborts the open transaction of an id now, as if it had been open for transaction.timeout.ms. The
// producer is fenced. When ExpireTransaction returns, the abort is decided. To wait until consumers can read on, call
// AwaitTransaction with TransactionIs(TransactionCompleteAbort). Without an open transaction the error matches
// errcode.InvalidTxnState.
func (k *Cluster) ExpireTransaction(ctx context.Context, id string) error {
	return atCoordinator(ctx, k, transactionsTopic, id, func(ctx context.Context, b *server.Broker) error {
		return annotate("expire the transaction of", id, b.TimeOutTransaction(ctx, id))
	})
}

// ReloadTransactionCoordinator makes the coordinator of a transactional id resign and load the id again from
// __transaction_state, as after a change of leader.
func (k *Cluster) ReloadTransactionCoordinator(ctx context.Context, id string) error {
	return atCoordinator(ctx, k, transactionsTopic, id, func(ctx context.Context, b *server.Broker) error { return b.ReloadTransactions(ctx, id) })
}
