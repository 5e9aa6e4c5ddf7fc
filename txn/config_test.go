package txn_test

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

func TestPropertiesOfATransactionalProducer(t *testing.T) {
	c := txn.DefaultConfig()
	txn.Properties(map[string]string{
		"bootstrap.servers": "a:9092", "transactional.id": "billing-1", "transaction.timeout.ms": "10000", "linger.ms": "20",
		"acks": "all", "enable.idempotence": "true", "transaction.two.phase.commit.enable": "false", "request.timeout.ms": "5000",
	})(&c)
	require.NoError(t, c.Validate())
	require.Equal(t, "billing-1", c.ID)
	require.Equal(t, 10*time.Second, c.Timeout)
	require.Equal(t, 20*time.Millisecond, c.Producer.Linger)
	require.Equal(t, 5*time.Second, c.Producer.RequestTimeout)
	require.Equal(t, 256<<10, c.Producer.BatchSize, "the default of transactions")
	text := c.String()
	for _, line := range []string{"transactional.id=billing-1", "transaction.timeout.ms=10000", "linger.ms=20", "acks=all"} {
		require.Contains(t, strings.Split(text, "\n"), line)
	}

	txn.Properties(map[string]string{"batch.size": "16384", "max.block.ms": "5000"})(&c)
	require.NoError(t, c.Validate())
	require.Equal(t, 16384, c.Producer.BatchSize, "what was set stays")
	require.Equal(t, 5*time.Second, c.Producer.MaxBlock)
	txn.Producer(producer.BatchSize(1000))(&c)
	require.Equal(t, 1000, c.Producer.BatchSize)

	txn.Properties(map[string]string{"transactional.ID": "x", "transaction.timeout": "1", "transaction.two.phase.commit.enable": "true"})(&c)
	err := c.Validate()
	for _, part := range []string{"did you mean transactional.id?", "did you mean transaction.timeout.ms?", "KIP-939"} {
		require.ErrorContains(t, err, part)
	}
}

func TestValidateSaysWhy(t *testing.T) {
	for name, x := range map[string]struct {
		change func(*txn.Config)
		says   []string
	}{
		"id":          {func(c *txn.Config) { c.ID = "" }, []string{"transactional.id", "an id of its own"}},
		"timeout":     {func(c *txn.Config) { c.Timeout = 0 }, []string{"transaction.timeout.ms", "transaction.max.timeout.ms"}},
		"acks":        {func(c *txn.Config) { c.Producer.Acks = producer.AcksLeader }, []string{"acks", "acks=all"}},
		"idempotence": {func(c *txn.Config) { c.Producer.Idempotence = false }, []string{"enable.idempotence", "transactions need"}},
		"retries":     {func(c *txn.Config) { c.Producer.Retries = 0 }, []string{"retries"}},
		"in flight":   {func(c *txn.Config) { c.Producer.MaxInFlight = 6 }, []string{"max.in.flight.requests.per.connection", "5"}},
		"linger":      {func(c *txn.Config) { c.Producer.Linger = -1 }, []string{"linger.ms"}},
	} {
		c := txn.DefaultConfig()
		c.ID = "tx"
		require.NoError(t, c.Validate())
		x.change(&c)
		err := c.Validate()
		require.Error(t, err, name)
		var field *client.FieldError
		require.ErrorAs(t, err, &field, name)
		for _, part := range x.says {
			require.ErrorContains(t, err, part, name)
		}
		_, err = txn.New(t.Context(), idle(t), c.ID, func(all *txn.Config) { *all = c })
		require.Equal(t, txn.Fenced, txn.Class(err), name)
	}
}

// If no broker responds, the log warns after a few seconds and then less often. New ends after max.block.ms, or earlier
// with its ctx, and its error has the reason.
func TestNewSaysWhatStandsInTheWay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k, _ := cluster(t, 2)
		require.NoError(t, k.Stop(t.Context()))
		var log wiretest.Log
		cl := connect(t, k, client.Logger(log.Logger(slog.LevelInfo)))
		began := time.Now()
		_, err := txn.New(t.Context(), cl, "tx")
		require.Equal(t, time.Minute, time.Since(began))
		require.ErrorIs(t, err, client.ErrTimeout)
		require.Equal(t, txn.Abortable, txn.Class(err))
		for _, part := range []string{"max.block.ms (1m0s)", "the last attempt said", "the broker is not running"} {
			require.ErrorContains(t, err, part)
		}
		said := log.Lines("work waits")
		require.Len(t, said, 1)
		for _, part := range []string{"level=WARN", "group=tx", "for=3s", "the broker is not running"} {
			require.Contains(t, said[0], part)
		}

		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		_, err = txn.New(ctx, cl, "tx")
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.ErrorContains(t, err, "the last attempt said")
		require.NoError(t, k.Restart(t.Context()))
		open(t, cl, "tx")
		time.Sleep(time.Hour)
		require.Len(t, log.Lines("work waits"), 2, "nothing more when it is over")
		require.Len(t, log.Lines("the wait is over"), 1)
	})
}

// idle returns a client that reaches no broker.
func idle(t *testing.T) *client.Client {
	cl, err := client.New(client.Seeds("127.0.0.1:1"))
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, cl.Shutdown(context.Background())) })
	return cl
}

func TestLintOfTimeouts(t *testing.T) {
	c := txn.DefaultConfig()
	c.ID = "tx"
	require.Empty(t, c.Lint())
	for _, x := range []struct {
		timeout time.Duration
		says    string
	}{
		{20 * time.Minute, "transaction.max.timeout.ms"},
		{2 * time.Second, "restart of a broker"},
		{30 * time.Second, "not above request.timeout.ms"},
	} {
		c.Timeout = x.timeout
		require.Contains(t, strings.Join(c.Lint(), "\n"), x.says)
	}
	c.Timeout, c.Producer.Linger, c.Producer.DeliveryTimeout = time.Minute, 20*time.Second, 5*time.Minute
	require.Contains(t, strings.Join(c.Lint(), "\n"), "linger.ms")
}

// The broker's refusal names the key on both sides.
func TestATimeoutThatTheBrokerRefuses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, cl := cluster(t, 2, fakebroker.Config("transaction.max.timeout.ms", "10000"))
		_, err := txn.New(t.Context(), cl, "tx", txn.TransactionTimeout(time.Minute))
		require.ErrorIs(t, err, errcode.InvalidTransactionTimeout)
		require.Equal(t, txn.Fenced, txn.Class(err))
		require.ErrorContains(t, err, "transaction.timeout.ms")
		require.ErrorContains(t, err, "transaction.max.timeout.ms")
	})
}

func TestClassOfErrors(t *testing.T) {
	require.Zero(t, txn.Class(nil))
	for class, sentinel := range map[txn.ErrorClass]error{txn.Abortable: errcode.ProducerFenced, txn.Fenced: txn.ErrFenced, txn.OutcomeUnknown: txn.ErrOutcomeUnknown} {
		err := error(&txn.Error{Class: class, Op: "Commit", ID: "tx", Err: errcode.ProducerFenced, Hint: "stop"})
		require.Equal(t, class, txn.Class(err))
		require.ErrorIs(t, err, sentinel)
		require.ErrorIs(t, err, errcode.ProducerFenced)
		for _, part := range []string{`"tx"`, "Commit", class.String(), "PRODUCER_FENCED", "hint: stop"} {
			require.ErrorContains(t, err, part)
		}
		for other, not := range map[txn.ErrorClass]error{txn.Fenced: txn.ErrFenced, txn.OutcomeUnknown: txn.ErrOutcomeUnknown} {
			if other != class {
				require.NotErrorIs(t, err, not)
			}
		}
	}
	require.Equal(t, txn.Abortable, txn.Class(errcode.InvalidRecord), "an error of the function given to Do: it was aborted")
}
