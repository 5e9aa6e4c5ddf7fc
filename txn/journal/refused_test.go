package journal

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// Such a record in the database would block its keys for ever.
func TestARecordThatCanNeverBeSentIsNotCommitted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShop(t)
		j := s.open()
		defer j.Close()
		for says, r := range map[string]producer.Record{
			"raise max.request.size":           {Topic: "orders", Value: make([]byte, 1<<20)},
			`"new orders" is not a topic name`: {Topic: "new orders"},
			`"" is not a topic name`:           {},
			"has no partition -7":              producer.Record{Topic: "orders"}.To(-7),
		} {
			require.ErrorContains(t, j.Do(t.Context(), func(_ context.Context, tx *Tx) error {
				_ = tx.Submit(r) // even if the error is ignored
				return nil
			}, NoWait()), says)
		}
		require.Zero(t, s.rows())
	})
}

type failingCommit struct {
	transaction
	err error
}

func (f failingCommit) Commit() error { return f.err }

type sqlState string

func (s sqlState) Error() string    { return string(s) }
func (s sqlState) SQLState() string { return string(s) }

func TestACommitWithoutRecordsAndWithoutAnAnswerIsUnknown(t *testing.T) {
	for cause, unknown := range map[error]bool{errNoResponse: true, sqlState("57P01"): true, sqlState("23505"): false, sqlState("40001"): false} {
		err := commitAlone(failingCommit{err: cause})
		require.ErrorIs(t, err, cause)
		require.Equal(t, unknown, errors.Is(err, ErrOutcomeUnknown), "%v", cause)
	}
}

type withoutDelete struct{ senderStore }

func (w withoutDelete) settle(ctx context.Context, name string, stamp int64, c change) error {
	if len(c.sent) == 0 {
		return w.senderStore.settle(ctx, name, stamp, c)
	}
	return errors.New("permission denied")
}

func TestRowsThatCannotBeDeletedAreAWarning(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShop(t)
		var log wiretest.Log
		cl, err := client.New(client.Cluster(s.k), client.Logger(log.Logger(slog.LevelWarn)))
		require.NoError(t, err)
		db := s.database()
		db.store.senderStore = withoutDelete{db.store.senderStore}
		j, err := Open(t.Context(), cl, db, "orders")
		require.NoError(t, err)
		require.NoError(t, s.order(t.Context(), j))
		time.Sleep(30 * time.Second)
		require.Equal(t, 1, strings.Count(log.String(), `permission denied`), log.String())
		s.requireInOrder(1, 1)
		require.ErrorIs(t, cl.Close(), ErrPending)
	})
}

// A committed row that its topic rejects would block its keys.
func TestObjectStorageDoesNotRaiseTheLimitOfARecord(t *testing.T) {
	storage, large := producer.ObjectStorage(), producer.MaxRequestSize(16<<20)
	for name, c := range map[string]struct {
		opts []producer.Option
		want error
	}{
		"the option alone": {[]producer.Option{storage}, producer.ErrRecordTooLarge},
		"a size before it": {[]producer.Option{large, storage}, nil},
		"a size after it":  {[]producer.Option{storage, large}, nil},
	} {
		synctest.Test(t, func(t *testing.T) {
			j := newShop(t).open(Producer(c.opts...))
			defer j.abandon()
			_, err := j.newRow(t.Context(), 0, []producer.Record{{Topic: "orders", Value: make([]byte, 2<<20)}})
			require.ErrorIs(t, err, c.want, name)
		})
	}
}
