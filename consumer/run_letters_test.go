package consumer_test

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

func TestRunOutlastsLettersThatTimeOut(t *testing.T) {
	type read func(context.Context, *fleet, consumer.Handler) error
	run := func(ctx context.Context, fl *fleet, h consumer.Handler) error {
		return fl.member().Run(ctx, h, toDeadTopic)
	}
	lacksReplicas := func(topic string) fault.Rule { return fault.Produce().Topic(topic).Error(errcode.NotEnoughReplicas) }
	for name, c := range map[string]struct {
		trouble fault.Rule
		read    read
	}{
		"Run": {lacksReplicas("dead"), run},
		"RunBatches": {lacksReplicas("dead"), func(ctx context.Context, fl *fleet, h consumer.Handler) error {
			return fl.member().RunBatches(ctx, inBatches(h), toDeadTopic)
		}},
		"a retry topic": {lacksReplicas("retry"), func(ctx context.Context, fl *fleet, h consumer.Handler) error {
			return fl.member().Run(ctx, h, toDeadTopic, consumer.RetryTopic("retry", time.Second))
		}},
		"a share group": {lacksReplicas("dead"), func(ctx context.Context, fl *fleet, h consumer.Handler) error {
			return sharer(fl.t, fl.cl).Run(ctx, h, toDeadTopic)
		}},
		"no metadata": {fault.On(wire.KeyMetadata).Hang(), run},
		"a full buffer": {lacksReplicas("dead"), func(ctx context.Context, fl *fleet, h consumer.Handler) error {
			p, err := producer.New(fl.cl, producer.BufferMemory(64*kB), producer.DeliveryTimeout(time.Hour))
			require.NoError(fl.t, err)
			time.AfterFunc(time.Second, func() {
				for p.Submit(ctx, producer.Record{Topic: "dead", Value: []byte("filler")}, nil) == nil {
				}
			})
			return fl.member().Run(ctx, h, toDeadTopic, func(o *consumer.RunOptions) { o.Producer = p })
		}},
	} {
		t.Run(name, func(t *testing.T) {
			withFleet(t, 1, func(t *testing.T, fl *fleet) {
				write(t, fl.cl, "orders", 0, 20)
				var l tally
				begin := sync.OnceFunc(func() {
					injected := fl.k.Inject(c.trouble)
					time.AfterFunc(10*time.Minute, injected.Remove)
				})
				handle := l.failing(func(r consumer.Record) bool {
					begin()
					return r.Offset == 3
				})
				require.ErrorIs(t, c.read(within(t, 13*time.Minute), fl, handle), context.DeadlineExceeded)

				l.once(t, 19)
				var dead []string
				for _, r := range fl.all("dead") {
					if string(r.Value) != "filler" {
						dead = append(dead, string(r.Value))
					}
				}
				require.Equal(t, []string{"3"}, dead)
			}, withDeadTopic, fakebroker.Topic("retry", 1))
		})
	}
}

func TestADeadLetterTopicThatDoesNotExistEndsRun(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 1)
		require.ErrorIs(t, fl.member().Run(within(t, 5*time.Minute), failAll, toDeadTopic), client.ErrUnknownTopic)
	}, fakebroker.Config("auto.create.topics.enable", "false"))
}

// The failed record gets another call, and must not overwrite a later one if that call succeeds.
func TestALetterThatTimesOutKeepsTheOrderOfItsKey(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		fl.writeKeys(3, func(int) string { return "key" })
		fl.k.Inject(fault.Produce().Topic("dead").Error(errcode.NotEnoughReplicas))
		var written []int64
		healed := time.Now().Add(time.Minute)
		stop := batching(t, fl.member(quiet), inBatches(func(_ context.Context, r consumer.Record) error {
			if r.Offset == 0 && time.Now().Before(healed) {
				return consumer.Permanent(errWrite)
			}
			written = append(written, r.Offset)
			return nil
		}), toDeadTopic)
		time.Sleep(5 * time.Minute)
		require.ErrorIs(t, stop(), context.Canceled)
		require.Equal(t, []int64{1, 2, 0, 1, 2}, written)
	}, withDeadTopic)
}
