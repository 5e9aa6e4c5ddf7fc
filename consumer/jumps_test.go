package consumer_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/consumer"
)

func TestAResetThatSkipsABacklogSaysHowToReadIt(t *testing.T) {
	for from, want := range map[consumer.Where]struct {
		skipped string
		hints   int
	}{consumer.Latest: {"records=100 ", 1}, consumer.Nearest: {"records=1 ", 0}} {
		withFleet(t, 1, func(t *testing.T, fl *fleet) {
			first := fl.member(consumer.From(consumer.Latest))
			idle(t, first)
			time.Sleep(5 * time.Second)
			require.NoError(t, first.Close())
			write(t, fl.cl, "orders", 0, 100)
			_, err := fl.admin().DeleteRecords(t.Context(), map[admin.TopicPartition]int64{tp("orders", 0): 1})
			require.NoError(t, err)

			c, log := fl.logged(consumer.From(from))
			idle(t, c)
			time.Sleep(5 * time.Second)
			require.Len(t, log.Lines("position reset", want.skipped), 1)
			require.Len(t, log.Lines("From(Nearest)", "Seek"), want.hints)
		})
	}
}
