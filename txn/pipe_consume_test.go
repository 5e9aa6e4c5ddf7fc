package txn_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/wire"
)

// Pipe returns before its last transaction has an outcome. The consumer is its owner's again as soon as that is known.
func TestTheConsumerIsFreeWhenTheLastTransactionOfPipeEnds(t *testing.T) {
	for name, c := range map[string]struct {
		slow wire.Key
		want int // records that Run handles
	}{"the commit is slow": {wire.KeyEndTxn, 0}, "the abort is slow": {wire.KeyTxnOffsetCommit, 4}} {
		t.Run(name, func(t *testing.T) {
			inPlant(t, 2, 1, func(t *testing.T, p *plant) {
				p.write(4)
				p.k.Inject(fault.On(c.slow).Delay(5 * time.Second).Times(1))
				w := p.start("a", "classic", nil, txn.Grace(time.Second))
				time.Sleep(2 * time.Second)
				w.cancel()
				<-w.ended
				require.ErrorContains(t, w.err, "Grace")
				time.Sleep(10 * time.Second)

				ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
				defer cancel()
				handled := 0
				err := w.c.Run(ctx, func(context.Context, consumer.Record) error { handled++; return nil }, consumer.Concurrency(1))
				require.ErrorIs(t, err, context.DeadlineExceeded)
				require.Equal(t, c.want, handled)
				require.Len(t, p.outcome(), 4-c.want)
				require.Zero(t, p.lag())
				w.close(t)
			})
		})
	}
}
