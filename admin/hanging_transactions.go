package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/wire/errcode"
)

// HangingSearch says where HangingTransactions looks. The zero value means all partitions.
type HangingSearch struct {
	Topics     []string         // all partitions of these topics
	Partitions []TopicPartition // more partitions
	// Broker limits the search to partitions with a replica on this broker, and queries only this broker. Nil means
	// all.
	Broker *int32
	// MaxTimeout is transaction.max.timeout.ms of the brokers. The search ignores transactions whose last write is younger.
	// Zero means 15 minutes, Kafka's default.
	MaxTimeout time.Duration
}

// HangingTransaction is a row of HangingTransactions.
type HangingTransaction struct {
	TopicPartition
	Producer        ProducerState
	TransactionalID string        // of the producer; empty if unknown
	Idle            time.Duration // since the last write of the producer to the partition
}

// String returns the partition with the first offset of the transaction, and the producer.
func (h HangingTransaction) String() string {
	return fmt.Sprintf("%v@%d of producer %d epoch %d, idle for %v",
		h.TopicPartition, h.Producer.TxnStart, h.Producer.ID, h.Producer.Epoch, h.Idle.Round(time.Second))
}

// AbortSpec returns the argument for AbortTransaction.
func (h HangingTransaction) AbortSpec() AbortSpec { return abortSpec(h.TopicPartition, h.Producer) }

// hangingBatch is the most partitions in one request, as in Kafka's own tool.
// hangingBatches is how many such requests a broker gets at a time.
const hangingBatch, hangingBatches = 500, 16

// HangingTransactions finds open transactions that no coordinator knows. They never end by themselves, and block both
// read_committed consumers and compaction. End them with AbortTransaction.
//
// Rows are sorted by partition and offset. If a part of the search fails, the results of the rest are returned with the
// error. It needs brokers from 3.0 on.
func (a *Admin) HangingTransactions(ctx context.Context, search HangingSearch) ([]HangingTransaction, error) {
	partitions, err := a.searchPartitions(ctx, search)
	if err != nil {
		return nil, err
	}
	open, incomplete := a.openTransactions(ctx, search, partitions)
	open, err = a.withoutCoordinator(ctx, open)
	if err != nil {
		return nil, joinErrors([]error{incomplete, err}) // only the coordinators can tell which ones hang
	}
	open, err = a.stillOpen(ctx, search, open)
	return open, joinErrors([]error{incomplete, err})
}

// searchPartitions returns the partitions that the search covers.
func (a *Admin) searchPartitions(ctx context.Context, search HangingSearch) ([]TopicPartition, error) {
	if search.Broker != nil { // a wrong id must be an error, not an empty result
		if err := a.checkBroker(ctx, *search.Broker); err != nil {
			return nil, err
		}
	}
	list := slices.Clone(search.Partitions)
	var topics []Topic
	var err error
	switch {
	case len(search.Topics) > 0:
		topics, err = a.DescribeTopics(ctx, search.Topics...)
	case len(list) == 0:
		topics, err = a.ListTopics(ctx)
	}
	for _, t := range topics {
		for _, p := range t.Partitions {
			if search.Broker == nil || slices.Contains(p.Replicas, *search.Broker) {
				list = append(list, TopicPartition{Topic: t.Name, Partition: p.ID})
			}
		}
	}
	return unique(list), err
}

// openProducers describes partitions at search.Broker, or else at the leaders. The rows have only the producers with
// an open transaction, so that a search of a large cluster needs little memory.
func (a *Admin) openProducers(ctx context.Context, search HangingSearch, partitions []TopicPartition) ([]PartitionProducers, error) {
	batches := slices.Collect(slices.Chunk(partitions, hangingBatch))
	rows, errs := make([][]PartitionProducers, len(batches)), make([]error, len(batches))
	for first := 0; first < len(batches); first += hangingBatches {
		a.sideBySide(min(hangingBatches, len(batches)-first), func(n int) {
			i := first + n
			if search.Broker != nil {
				rows[i], errs[i] = a.DescribeProducersOn(ctx, *search.Broker, batches[i]...)
			} else {
				rows[i], errs[i] = a.DescribeProducers(ctx, batches[i]...)
			}
			for k, row := range rows[i] {
				open := slices.DeleteFunc(row.Producers, func(p ProducerState) bool { return !p.Open() })
				rows[i][k].Producers = append([]ProducerState(nil), open...)
			}
		})
	}
	return slices.Concat(rows...), joinErrors(errs)
}

// openTransactions returns open transactions without recent writes.
func (a *Admin) openTransactions(ctx context.Context, search HangingSearch, partitions []TopicPartition) (open []HangingTransaction, err error) {
	rows, err := a.openProducers(ctx, search, partitions)
	now := time.Now()
	for _, row := range rows {
		for _, p := range row.Producers {
			if idle := now.Sub(p.LastTimestamp); idle > cmp.Or(search.MaxTimeout, 15*time.Minute) {
				open = append(open, HangingTransaction{TopicPartition: row.TopicPartition, Producer: p, Idle: idle})
			}
		}
	}
	sortFunc(open, func(x, y HangingTransaction) int {
		return cmp.Or(x.Compare(y.TopicPartition), cmp.Compare(x.Producer.TxnStart, y.Producer.TxnStart))
	})
	return open, err
}

// withoutCoordinator returns the open transactions that no coordinator will end.
func (a *Admin) withoutCoordinator(ctx context.Context, open []HangingTransaction) ([]HangingTransaction, error) {
	if len(open) == 0 {
		return nil, nil
	}
	var producers []int64
	for _, h := range open {
		producers = append(producers, h.Producer.ID)
	}
	listed, err := a.ListTransactions(ctx, TransactionFilter{ProducerIDs: unique(producers)})
	if err != nil {
		return nil, err
	}
	var ids []string
	byProducer := map[int64]string{}
	for _, t := range listed {
		byProducer[t.ProducerID] = t.ID
		ids = append(ids, t.ID)
	}
	rows, _ := a.DescribeTransactions(ctx, ids...) // errors are in the rows
	known := map[string]Transaction{}
	for _, t := range rows {
		if t.Err != nil && !errors.Is(t.Err, errcode.TransactionalIdNotFound) {
			return nil, t.Err
		}
		known[t.ID] = t
	}
	var hanging []HangingTransaction
	for _, h := range open {
		h.TransactionalID = byProducer[h.Producer.ID]
		if !slices.Contains(known[h.TransactionalID].Partitions, h.TopicPartition) {
			hanging = append(hanging, h)
		}
	}
	return hanging, nil
}

// stillOpen removes transactions that have ended during the search.
func (a *Admin) stillOpen(ctx context.Context, search HangingSearch, hanging []HangingTransaction) ([]HangingTransaction, error) {
	var partitions []TopicPartition
	for _, h := range hanging {
		partitions = append(partitions, h.TopicPartition)
	}
	type start struct {
		TopicPartition
		producer, offset int64
	}
	rows, err := a.openProducers(ctx, search, unique(partitions))
	now := map[start]bool{}
	for _, row := range rows {
		for _, p := range row.Producers {
			now[start{row.TopicPartition, p.ID, p.TxnStart}] = true
		}
	}
	return slices.DeleteFunc(hanging, func(h HangingTransaction) bool {
		return !now[start{h.TopicPartition, h.Producer.ID, h.Producer.TxnStart}]
	}), err
}
