//go:build unix

package journals

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/txn/journal"
)

// The tests of this file check that the position of one partition holds up no other.

const lockedPartitions = 4

func TestPartitionsOfTheInboxDoNotWaitForEachOther(t *testing.T) {
	t.Parallel()
	inEach(t, []string{"sql"}, map[string]func(*shop){
		"frozen owner": (*shop).requireAFrozenOwnerBlocksOnlyItsPartitions,
		"serializable": (*shop).requireNoConflictsUnderSerializable,
	}, fakebroker.Topic("input", lockedPartitions))
}

// sendToEach sends records to each partition of the input.
func (s *shop) sendToEach(n int) {
	for p := range int32(lockedPartitions) {
		sendInput(s.t, s.cl, p, slices.Repeat([]string{"x"}, n)...)
	}
}

// invoice starts a Pipe that inserts a row for each record, and then calls during in the same transaction.
func (s *shop) invoice(during func(), opts ...consumer.RunOption) (stop func()) {
	j := s.open(way{})
	c, err := consumer.New(s.cl, consumer.Group("billing"), consumer.Topics("input"))
	require.NoError(s.t, err)
	ctx, cancel := context.WithCancel(s.t.Context())
	var pipe sync.WaitGroup
	pipe.Go(func() {
		_ = j.Pipe(ctx, c, func(ctx context.Context, tx *journal.Tx, r consumer.Record) error {
			_, err := tx.ExecContext(ctx, fmt.Sprintf(`INSERT INTO invoices (id) VALUES ('%d/%d')`, r.Partition, r.Offset))
			during()
			return err
		}, opts...)
	})
	return func() {
		cancel()
		pipe.Wait()
		require.NoError(s.t, c.Close())
	}
}

func (s *shop) requireAFrozenOwnerBlocksOnlyItsPartitions() {
	s.sendToEach(1)
	stop := s.invoice(func() {})
	s.await(`SELECT count(*) FROM invoices`, lockedPartitions)
	stop()

	frozen, err := s.db.BeginTx(s.t.Context(), &sql.TxOptions{Isolation: sql.LevelReadCommitted})
	require.NoError(s.t, err)
	defer frozen.Rollback()
	for p := range lockedPartitions - 1 {
		_, err = frozen.Exec(fmt.Sprintf(`UPDATE ottla_journal_position SET next = next + 1
			WHERE name = 'orders' AND topic = 'input' AND part = %d`, p))
		require.NoError(s.t, err)
	}

	s.sendToEach(20)
	defer s.invoice(func() {}, consumer.Concurrency(2))()
	s.await(`SELECT count(*) FROM invoices`, lockedPartitions+20)
	require.NoError(s.t, frozen.Rollback())
	s.await(`SELECT count(*) FROM invoices`, lockedPartitions*21)
}

// Each call waits until all partitions are in a transaction, so any lock on a foreign row makes a conflict.
func (s *shop) requireNoConflictsUnderSerializable() {
	const each = 10
	s = s.with("default_transaction_isolation=serializable")
	s.exec(`ANALYZE ottla_journal_position`) // so that a query would read the whole table
	s.sendToEach(each)

	var calls atomic.Int32
	rounds := make([]chan struct{}, each)
	for i := range rounds {
		rounds[i] = make(chan struct{})
	}
	stop := s.invoice(func() {
		n := calls.Add(1) - 1
		switch round := n / lockedPartitions; {
		case round >= each:
		case n%lockedPartitions == lockedPartitions-1:
			close(rounds[round])
		default:
			<-rounds[round]
		}
	})
	s.await(`SELECT count(*) FROM invoices`, lockedPartitions*each)
	stop()
	require.EqualValues(s.t, lockedPartitions*each, calls.Load())
}
