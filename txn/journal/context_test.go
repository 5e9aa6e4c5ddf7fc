package journal

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
)

type userKey struct{}

// signer saves the user of a context in a header.
type signer struct{ censor }

func (*signer) SaveContext(ctx context.Context, r *producer.Record) {
	r.Headers = append(r.Headers, producer.Header{Key: "user", Value: []byte(ctx.Value(userKey{}).(string))})
}

func TestAnInterceptorSavesTheCallersContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShop(t)
		j := s.open(Producer(producer.Intercept(&censor{}), producer.Intercept(&signer{})))
		defer j.Close()
		r := producer.Record{Topic: "orders", Headers: make(producer.Headers, 0, 1)}
		require.NoError(t, j.Do(context.WithValue(t.Context(), userKey{}, "Ann"), func(ctx context.Context, tx *Tx) error {
			require.NoError(t, tx.Submit(r))
			return j.Add(context.WithValue(ctx, userKey{}, "Bob"), tx, r)
		}))
		require.Zero(t, r.Headers[:1][0], "the caller's memory")

		synctest.Wait() // the markers are written after the EndTxn response
		c, err := consumer.New(s.cl, consumer.Topics("orders"), consumer.UntilEnd())
		require.NoError(t, err)
		defer c.Close()
		var users []string
		for sent, err := range c.Records(t.Context()) {
			require.NoError(t, err)
			users = append(users, string(sent.Headers.Get("user")))
		}
		require.Equal(t, []string{"Ann", "Bob"}, users)

		large := context.WithValue(t.Context(), userKey{}, string(make([]byte, 1<<20)))
		require.ErrorIs(t, j.Do(large, func(_ context.Context, tx *Tx) error { return tx.Submit(r) }), producer.ErrRecordTooLarge)
	})
}
