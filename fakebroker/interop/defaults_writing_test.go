package interop

import (
	"context"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
)

// committedValues returns what a job with the defaults reads from a topic.
func committedValues(t *testing.T, cl *client.Client, topic string) (values []string) {
	c, err := consumer.New(cl, consumer.Topics(topic), consumer.UntilEnd())
	require.NoError(t, err)
	defer c.Close()
	for r, err := range c.Records(t.Context()) {
		require.NoError(t, err)
		values = append(values, string(r.Value))
	}
	return values
}

func sendValue(topic, value string) func(context.Context, *txn.Tx) error {
	return func(ctx context.Context, tx *txn.Tx) error {
		_, err := tx.Send(ctx, producer.Record{Topic: topic, Value: []byte(value)})
		return err
	}
}

func TestDefaultsCommitNoDebitWithoutItsCredit(t *testing.T) {
	t.Parallel()
	const topic = "defaults-transfers"
	cl := newClient(t, kafkaAddr)
	createTopic(t, cl, admin.NewTopic{Name: topic, Partitions: 1, Replicas: 1})
	s, err := txn.New(t.Context(), cl, topic)
	require.NoError(t, err)
	defer s.Close()

	err = s.Do(t.Context(), func(ctx context.Context, tx *txn.Tx) error {
		require.NoError(t, sendValue(topic, "debit")(ctx, tx))
		_ = tx.Submit(ctx, producer.Record{Topic: topic, Value: make([]byte, 2<<20)}, nil)
		return nil
	})
	require.ErrorIs(t, err, producer.ErrRecordTooLarge)
	require.NoError(t, s.Do(t.Context(), sendValue(topic, "next")))
	require.Equal(t, []string{"next"}, committedValues(t, cl, topic))
}

func TestDefaultsFlushReportsAnOutage(t *testing.T) {
	t.Parallel()
	const topic = "defaults-flush"
	other := newClient(t, kafkaAddr)
	createTopic(t, other, admin.NewTopic{Name: topic, Partitions: 1, Replicas: 1})

	var link sync.Mutex
	var open []net.Conn
	down := false
	cl := newClient(t, kafkaAddr, client.Dialer(func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, addr)
		link.Lock()
		defer link.Unlock()
		if err == nil && down {
			_ = conn.Close()
		} else if err == nil {
			open = append(open, conn)
		}
		return conn, err
	}))
	p, err := producer.New(cl, producer.DeliveryTimeout(3*time.Second), func(c *producer.Config) { c.RequestTimeout = time.Second })
	require.NoError(t, err)
	require.NoError(t, p.Warm(t.Context(), topic))

	link.Lock()
	down = true
	for _, conn := range open {
		_ = conn.Close()
	}
	link.Unlock()
	for range 100 {
		require.NoError(t, p.Submit(t.Context(), producer.Record{Topic: topic}, nil))
	}
	var lost *producer.LostError
	require.ErrorAs(t, p.Flush(t.Context()), &lost)
	require.Equal(t, 100, lost.NotWritten+lost.Unknown)
	require.Empty(t, committedValues(t, other, topic))
	require.NoError(t, p.Flush(t.Context()))
	require.ErrorAs(t, p.Close(), &lost)
}

func TestDefaultsOutliveATransactionTimeout(t *testing.T) {
	long(t)
	t.Parallel()
	sessionOutlivesTimeout(t, newClient(t, kafkaAddr), kafkaAddr)
}

// sessionOutlivesTimeout lets two transactions time out. A successor follows the second one.
func sessionOutlivesTimeout(t *testing.T, cl *client.Client, addr string) {
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	defer cancel()
	createTopic(t, cl, admin.NewTopic{Name: timeoutTopic, Partitions: 1, Replicas: 1})
	former := startHastySession(ctx, t, addr)
	timeOut := func() *txn.Tx {
		tx, err := commitOverdue(ctx, t, cl, former)
		require.Equal(t, txn.Abortable, txn.Class(err), "%v", err)
		return tx
	}

	require.NoError(t, timeOut().Abort(ctx))
	require.NoError(t, former.Do(ctx, sendValue(timeoutTopic, "former")))

	tx := timeOut()
	successor := startHastySession(ctx, t, addr)
	_ = tx.Abort(ctx) // it may be fenced already
	require.ErrorIs(t, former.Do(ctx, sendValue(timeoutTopic, "zombie")), txn.ErrFenced)
	require.NoError(t, successor.Do(ctx, sendValue(timeoutTopic, "successor")))
	require.Equal(t, []string{"former", "successor"}, committedValues(t, cl, timeoutTopic))
}

// sessionEndsAtTimeout is for brokers that leave a session no way to go on. The error must not blame another instance.
func sessionEndsAtTimeout(t *testing.T, cl *client.Client, addr string) {
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	defer cancel()
	createTopic(t, cl, admin.NewTopic{Name: timeoutTopic, Partitions: 1, Replicas: 1})
	_, err := commitOverdue(ctx, t, cl, startHastySession(ctx, t, addr))
	var fence *txn.FencedError
	require.ErrorAs(t, err, &fence)
	require.Equal(t, txn.FencedByTimeout, fence.By, "%v", err)

	require.NoError(t, startHastySession(ctx, t, addr).Do(ctx, sendValue(timeoutTopic, "successor")))
	require.Equal(t, []string{"successor"}, committedValues(t, cl, timeoutTopic))
}

const timeoutTopic = "defaults-timeout"

func startHastySession(ctx context.Context, t *testing.T, addr string) *txn.Session {
	s, err := txn.New(ctx, newClient(t, addr), timeoutTopic, txn.TransactionTimeout(5*time.Second))
	require.NoError(t, err)
	return s
}

// commitOverdue returns a transaction that has timed out, and the error of its commit.
func commitOverdue(ctx context.Context, t *testing.T, cl *client.Client, s *txn.Session) (*txn.Tx, error) {
	tx, err := s.Begin(ctx)
	require.NoError(t, err)
	require.NoError(t, sendValue(timeoutTopic, "overdue")(ctx, tx))
	committedValues(t, cl, timeoutTopic) // it waits until the coordinator has aborted the transaction
	err = tx.Commit(ctx)
	require.ErrorIs(t, err, txn.ErrTimedOut)
	return tx, err
}
