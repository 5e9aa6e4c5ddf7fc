package txn_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// consumeByHand is the loop of Session.Consume. It begins no transaction while it has no records.
func consumeByHand(ctx context.Context, s *txn.Session, c *consumer.Consumer) error {
	stop, err := s.Consume(c)
	if err != nil {
		return err
	}
	defer stop()
	for r, err := range c.Records(ctx) {
		if err == nil {
			err = s.Do(ctx, func(ctx context.Context, tx *txn.Tx) error { return passOn(ctx, tx, r) })
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func TestAQuietWeekAndAShortStopRepeatNoResult(t *testing.T) {
	const week = 4 * time.Minute
	for name, read := range map[string]func(context.Context, *txn.Session, *consumer.Consumer) error{
		"Pipe":    func(ctx context.Context, s *txn.Session, c *consumer.Consumer) error { return s.Pipe(ctx, c, passOn) },
		"Consume": consumeByHand,
	} {
		t.Run(name, func(t *testing.T) {
			inPlant(t, 2, 2, func(t *testing.T, p *plant) {
				runFor := func(d time.Duration) {
					w := p.runs(func(ctx context.Context, w *worker) error { return read(ctx, w.s, w.c) },
						consumer.GroupProtocol("consumer"))
					time.Sleep(d)
					w.stop(t)
					require.ErrorIs(t, w.err, context.Canceled)
				}
				p.write(20)
				runFor(week + time.Minute)
				time.Sleep(week / 4)
				runFor(20 * time.Second)
				p.once()
			}, fakebroker.Config("offsets.retention.minutes", "4"),
				fakebroker.Config("offsets.retention.check.interval.ms", "10000"))
		})
	}
}

func TestAnIdlePipeOutlivesALostRight(t *testing.T) {
	inPlant(t, 2, 2, func(t *testing.T, p *plant) {
		w := p.runs(func(ctx context.Context, w *worker) error { return w.s.Pipe(ctx, w.c, passOn) })
		p.write(10)
		time.Sleep(10 * time.Second)
		refusal := p.k.Inject(fault.On(wire.KeyTxnOffsetCommit).Error(errcode.TopicAuthorizationFailed))
		time.Sleep(3 * time.Minute)
		refusal.Remove()

		p.write(10)
		time.Sleep(time.Minute)
		w.stop(t)
		require.ErrorIs(t, w.err, context.Canceled)
		p.once()
	})
}
