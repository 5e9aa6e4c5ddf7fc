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
	"github.com/ottla-kafka/ottla/wire/errcode"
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

// A plain commit that reaches the coordinator after the offsets of a transaction wins over them. So the transaction waits for one that
// is retried, and is repeated after one that the broker may apply late.
func TestAnEarlierPlainCommitDoesNotUndoATransaction(t *testing.T) {
	commit := fault.On(wire.KeyOffsetCommit)
	for within, rule := range map[time.Duration]fault.Rule{
		20 * time.Second: commit.Error(errcode.CoordinatorLoadInProgress),
		2 * time.Minute:  commit.Late(15 * time.Second).Times(1),
	} {
		inPlant(t, 2, 1, func(t *testing.T, p *plant) {
			p.write(1)
			w := p.reader("classic")
			_, err := w.c.Poll(t.Context(), 1)
			require.NoError(t, err)
			injected := p.k.Inject(rule)
			time.AfterFunc(time.Second, func() { injected.Remove() })
			p.k.Inject(fault.On(wire.KeyEndTxn).Delay(2500 * time.Millisecond).Times(1))
			w.c.CommitAsync(nil)
			p.write(3)
			w = p.pipe(w, "a", nil)
			time.Sleep(within)
			require.Len(t, p.outcome(), 3)
			require.Zero(t, p.lag(), rule)
			w.stop(t)
		})
	}
}

// Between two pipes the consumer has nothing of its own to commit. Such a commit could be applied late, over that of a transaction.
func TestNoPlainCommitBetweenTwoPipes(t *testing.T) {
	inPlant(t, 2, 1, func(t *testing.T, p *plant) {
		w := p.start("a", "classic", nil)
		time.Sleep(time.Second)
		w.cancel()
		<-w.ended
		time.Sleep(time.Minute)
		require.Zero(t, p.k.Requests(wire.KeyOffsetCommit))
		w.close(t)
	})
}
