package stream_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/txn/stream"
)

func TestATransactionLongerThanItsTimeoutIsRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1, "in", "out")
		app := stream.New("app", stream.CommitEvery(20*time.Second), stream.Session(txn.TransactionTimeout(20*time.Second)))
		stream.From[string, string](app, "in").To("out")
		require.ErrorContains(t, c.run(app).failure(t), "CommitEvery is 20s, so each transaction would exceed its timeout of 20s")
	})
}
