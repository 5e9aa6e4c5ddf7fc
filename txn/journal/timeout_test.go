package journal

import (
	"context"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// transactionTimeout returns that of the sender's session.
func (s *shop) transactionTimeout() time.Duration {
	found, err := admin.New(s.cl).DescribeTransactions(s.t.Context(), "journal-orders-sender")
	require.NoError(s.t, err)
	return found[0].Timeout
}

// Two pods share a quota, under which an import needs several minutes. An order follows it.
func TestATransactionThatNeedsMinutesArrives(t *testing.T) {
	wiretest.LongTest(t)
	for name, c := range map[string]struct {
		kilobytes, rate int
		most            string // transaction.max.timeout.ms
		want            time.Duration
	}{
		"20 MB":               {20_000, 100_000, "900000", 15 * time.Minute},
		"smaller than a page": {3000, 5000, "900000", 15 * time.Minute},
		"a lower maximum":     {3000, 15_000, "600000", 450 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newShop(t, fakebroker.Quota(fakebroker.QuotaSpec{ProducerByteRate: float64(c.rate)}),
					fakebroker.Config("transaction.max.timeout.ms", c.most))
				first, second := s.startPod(s.k, false), s.startPod(s.k, false)
				records, random := make([]producer.Record, c.kilobytes), rand.NewChaCha8([32]byte{})
				for i := range records {
					records[i] = producer.Record{Topic: "input", Value: make([]byte, 1000)}
					_, _ = random.Read(records[i].Value)
				}
				began := time.Now()
				require.NoError(t, first.Do(t.Context(), func(_ context.Context, tx *Tx) error { return tx.Submit(records...) }, NoWait()))
				require.NoError(t, s.order(t.Context(), second.Journal, NoWait()))
				for ; s.rows() > 0; time.Sleep(time.Second) {
					require.Less(t, time.Since(began), 15*time.Minute)
				}
				t.Log("both have arrived after", time.Since(began))
				require.Equal(t, c.want, s.transactionTimeout())

				time.Sleep(16 * time.Minute)
				require.NoError(t, s.order(t.Context(), second.Journal))
				require.Equal(t, time.Minute, s.transactionTimeout())
				s.requireInOrder(1, s.n)
			})
		})
	}
}
