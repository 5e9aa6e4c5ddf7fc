package journal

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// Such a record in the database would stop the journal for ever.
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

func TestARowThatKafkaRefusesIsNamedAndCanBeGivenUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShop(t)
		j := s.open(Producer(func(c *producer.Config) { c.MaxRequestSize = 2 << 20 })) // more than the topic takes
		defer j.Close()
		require.NoError(t, s.k.Stop(t.Context())) // so that the rows meet in one transaction
		for range 5 {
			require.NoError(t, s.order(t.Context(), j, NoWait()))
		}
		require.NoError(t, j.Do(t.Context(), func(_ context.Context, tx *Tx) error {
			return tx.Submit(producer.Record{Topic: "orders", Value: make([]byte, 1100_000)})
		}, NoWait()))
		require.NoError(t, s.order(t.Context(), j, NoWait()))
		require.NoError(t, s.k.Restart(t.Context()))
		time.Sleep(10 * time.Second)
		s.requireInOrder(1, 5)

		own := j.current().member
		refused, err := j.db.first(t.Context(), own.name, own.number)
		require.NoError(t, err)
		h, err := j.Health(t.Context())
		require.NoError(t, err)
		require.ErrorContains(t, h.Trouble, fmt.Sprintf("row n = %d: ", refused))
		require.ErrorContains(t, h.Trouble, "MESSAGE_TOO_LARGE")

		require.NoError(t, j.db.clear(t.Context(), own, refused))
		require.NoError(t, s.order(t.Context(), j))
		s.requireInOrder(1, s.n)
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

type withoutDelete struct{ store }

func (withoutDelete) clear(context.Context, member, int64) error {
	return errors.New("permission denied")
}

func TestRowsThatCannotBeDeletedAreAWarning(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShop(t)
		var log wiretest.Log
		db := view{s.w.db, &process{w: s.w}}
		j, err := open(t.Context(), backend{withoutDelete{db}, db, db}, sessions{cl: s.cl}, "orders", DefaultConfig(), log.Logger(slog.LevelInfo), false)
		require.NoError(t, err)
		require.NoError(t, s.order(t.Context(), j))
		time.Sleep(30 * time.Second)
		j.abandon()
		require.Equal(t, 1, strings.Count(log.String(), `work="delete sent rows" error="permission denied"`), log.String())
	})
}

// A committed row that its topic rejects would block all later ones.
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
			tx := &Tx{j: j}
			require.ErrorIs(t, tx.Submit(producer.Record{Topic: "orders", Value: make([]byte, 2<<20)}), c.want, name)
		})
	}
}
