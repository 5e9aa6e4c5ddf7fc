package journal

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/record"
)

// Tx is a transaction of the database that carries records. Do commits it or rolls it back.
type Tx struct {
	*sql.Tx
	t       transaction
	j       *Journal
	keys    []int64
	records []byte
	given   bool  // the program has begun it
	refused error // of the first Submit that failed

	life  context.Context // of its statements; the call outlasts it, to find out the result
	abort context.CancelCauseFunc
}

// Submit makes a record part of the transaction. It is sent to Kafka when the database has committed. Once Submit has returned, you may
// reuse the byte slices of the record.
//
// A rollback to a savepoint does not take a record back.
//
// Submit refuses a record that is too large, has a negative partition, or names a topic that cannot exist. Do then rolls back.
func (tx *Tx) Submit(r producer.Record) error {
	if err := checkRecord(&r, tx.j.maxRecord); err != nil {
		if tx.refused == nil {
			tx.refused = err
		}
		return err
	}
	if r.Timestamp.IsZero() { // it may be sent much later
		r.Timestamp = time.Now()
	}
	tx.keys = append(tx.keys, keyOf(tx.j.name, &r))
	tx.records = appendRecord(tx.records, r)
	return nil
}

// checkRecord finds records that can never be sent. Once committed, they would hold up all later ones.
func checkRecord(r *producer.Record, maxBytes int) error {
	if !wire.ValidTopicName(r.Topic) {
		return fmt.Errorf("journal: %.260q is not a topic name: use 1 to 249 letters, digits, '.', '_' or '-'", r.Topic)
	}
	if p, ok := r.Partition(); ok && p < 0 {
		return fmt.Errorf("journal: topic %s has no partition %d: partitions count from 0", r.Topic, p)
	}
	headers := make([]record.Header, len(r.Headers))
	for i, h := range r.Headers {
		headers[i] = record.Header(h)
	}
	b := record.NewBuilder(nil)
	if size := b.Size() + b.SizeOf(0, r.Key, r.Value, headers); size > maxBytes {
		return fmt.Errorf("journal: %w: it has %d bytes, and the limit is %d; "+
			"raise max.request.size with Producer(producer.MaxRequestSize(n)), and max.message.bytes of topic %s",
			producer.ErrRecordTooLarge, size, maxBytes, r.Topic)
	}
	return nil
}

var errDoEnds = errors.New("journal: Do ends the transaction: return nil to commit it, or an error to roll it back")

// Commit fails: Do commits when the function returns nil.
func (tx *Tx) Commit() error { return errDoEnds }

// Rollback fails: Do rolls back when the function returns an error.
func (tx *Tx) Rollback() error { return errDoEnds }
