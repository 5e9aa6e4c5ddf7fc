package fakebroker

import (
	"context"
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/server"
)

// HangingTransaction identifies a transaction made by HangTransaction.
type HangingTransaction struct {
	ProducerID    int64
	ProducerEpoch int16
	StartOffset   int64 // of its only record
}

// HangTransaction writes a record of a transaction that no coordinator knows, as bugs did before KIP-890. The transaction
// never ends by itself. Consumers with read_committed stop before it until an operator aborts it:
//
//	ottla txns hanging
//	kafka-transactions.sh abort --topic orders --partition 0 --start-offset 4711
//
// since is the timestamp of the record. Tools only report transactions that are older than transaction.max.timeout.ms.
func (k *Cluster) HangTransaction(ctx context.Context, topic string, partition int32, since time.Time) (h HangingTransaction, err error) {
	err = atPartition(ctx, k, topic, partition, func(ctx context.Context, b *server.Broker) error {
		found, err := fromDisk(ctx, func() (server.HangingTransaction, error) { return b.HangTransaction(ctx, topic, partition, since) })
		if err != nil {
			return fmt.Errorf("fakebroker: %w", err)
		}
		h = HangingTransaction(found)
		return nil
	})
	return h, err
}
