package producer_test

import (
	"context"
	"fmt"
	"log/slog"
	"math"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

func withLog(t *testing.T, f func(t *testing.T, k *fakebroker.Cluster, p *producer.Producer, log *wiretest.Log)) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Topic("orders", 1), fakebroker.Topic("other", 1),
			fakebroker.Config("auto.create.topics.enable", "false"))
		log := &wiretest.Log{}
		cl, err := client.New(client.Cluster(k), client.Logger(log.Logger(slog.LevelWarn)))
		require.NoError(t, err)
		defer cl.Close()
		p, err := producer.New(cl)
		require.NoError(t, err)
		_, err = p.Send(t.Context(), text("orders", "v"))
		require.NoError(t, err)
		f(t, k, p, log)
	})
}

func deadline(t *testing.T, d time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), d)
	t.Cleanup(cancel)
	return ctx
}

func TestSendsWithADeadlineDoNotHideAnOutage(t *testing.T) {
	withLog(t, func(t *testing.T, k *fakebroker.Cluster, p *producer.Producer, log *wiretest.Log) {
		tooFew := k.Inject(fault.Produce().Error(errcode.NotEnoughReplicas))
		for range 20 { // no record is in the buffer for most of the time
			_, err := p.Send(deadline(t, time.Second), text("orders", "v"))
			require.ErrorIs(t, err, context.DeadlineExceeded)
			require.ErrorIs(t, err, errcode.NotEnoughReplicas)
			time.Sleep(5 * time.Second)
		}
		h := p.Client().Health(t.Context())
		require.True(t, h.OK)
		require.Len(t, h.Waits, 1)
		require.Equal(t, "NOT_ENOUGH_REPLICAS", h.Waits[0].Cause)
		require.EqualValues(t, 20, p.Client().Metrics().SendErrors)

		tooFew.Remove()
		_, err := p.Send(t.Context(), text("orders", "v"))
		require.NoError(t, err)
		time.Sleep(time.Minute)
		require.Len(t, log.Lines("work waits", "orders-0", "min.insync.replicas"), 2)
		require.Len(t, log.Lines("the wait is over"), 1)
		require.Len(t, log.Lines("records have failed", "cause=NOT_ENOUGH_REPLICAS"), 3)
		require.Len(t, log.Lines(), 6)
	})
}

func TestEachFailedRecordCountsOnce(t *testing.T) {
	withLog(t, func(t *testing.T, k *fakebroker.Cluster, p *producer.Producer, _ *wiretest.Log) {
		counted := int64(0)
		requireCounted := func(n int64, what string) {
			counted += n
			require.Equal(t, counted, p.Client().Metrics().SendErrors, what)
		}

		require.Error(t, p.Submit(t.Context(), producer.Record{Topic: "orders", Value: make([]byte, 2<<20)}, nil))
		requireCounted(1, "too large")
		require.ErrorIs(t, p.TrySubmit(text("missing", "v"), nil), producer.ErrTopicPending)
		requireCounted(1, "TrySubmit")
		_, err := p.SendEach(t.Context(), []producer.Record{text("missing", "1"), text("missing", "2")})
		require.ErrorIs(t, err, client.ErrUnknownTopic)
		requireCounted(2, "SendEach")

		k.Inject(fault.Produce().Hang())
		_, err = p.Send(deadline(t, time.Second), text("orders", "v"))
		require.ErrorIs(t, err, producer.ErrOutcomeUnknown)
		require.ErrorContains(t, err, "the broker has not responded yet")
		time.Sleep(3 * time.Minute)
		requireCounted(1, "its Send has given up, and then it has expired")
	})
}

func TestAnOutageIsNoMissingTopic(t *testing.T) {
	for _, outage := range []func(*fakebroker.Cluster, context.Context, ...int32) error{
		(*fakebroker.Cluster).Kill, (*fakebroker.Cluster).Pause,
	} {
		withLog(t, func(t *testing.T, k *fakebroker.Cluster, p *producer.Producer, log *wiretest.Log) {
			require.NoError(t, outage(k, t.Context()))
			_, err := p.Send(deadline(t, 20*time.Second), text("other", "v"))
			require.ErrorContains(t, err, "the last attempt said")
			require.NotErrorIs(t, err, client.ErrUnknownTopic)
			require.NotErrorIs(t, err, errcode.UnknownTopicOrPartition)
			require.NotEmpty(t, log.Lines("work waits", "topics=other"))
			require.NotContains(t, log.String()+err.Error(), "advertised.listeners")
		})
	}
}

func TestTheRowsOfMetricsAreBounded(t *testing.T) {
	withLog(t, func(t *testing.T, _ *fakebroker.Cluster, p *producer.Producer, _ *wiretest.Log) {
		for i := range 5000 {
			require.Error(t, p.Submit(deadline(t, 0), text(fmt.Sprint("topic-", i), "v"), nil))
		}
		rows := p.Client().Metrics().Topics
		require.Len(t, rows, 501)
		require.Equal(t, client.TopicMetrics{Topic: "(other)", SendErrors: 4501}, rows[0])
	})
}

func TestAnErrorDoesNotMatchTheRefusalOfAnotherRecord(t *testing.T) {
	withLog(t, func(t *testing.T, k *fakebroker.Cluster, p *producer.Producer, log *wiretest.Log) {
		tooLarge := k.Inject(fault.Produce().Error(errcode.MessageTooLarge))
		_, err := p.Send(t.Context(), text("orders", "large"))
		require.ErrorIs(t, err, errcode.MessageTooLarge)
		tooLarge.Remove()
		time.Sleep(30 * time.Second)

		k.Inject(fault.Produce().Delay(10 * time.Second))
		_, err = p.Send(deadline(t, 5*time.Second), text("orders", "v"))
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.NotErrorIs(t, err, errcode.MessageTooLarge)
		require.Empty(t, log.Lines("work waits", "cause=MESSAGE_TOO_LARGE"))
	})
}

func TestAFullBufferNamesAnotherTopicsErrorButDoesNotMatchIt(t *testing.T) {
	withLog(t, func(t *testing.T, k *fakebroker.Cluster, p *producer.Producer, _ *wiretest.Log) {
		require.NoError(t, p.Warm(t.Context(), "other"))
		k.Inject(fault.Produce().Error(errcode.NotEnoughReplicas))
		large := make([]byte, 500_000)
		for p.TrySubmit(producer.Record{Topic: "orders", Value: large}, func(producer.Ack, error) {}) == nil {
		}
		time.Sleep(5 * time.Second)

		require.ErrorIs(t, p.TrySubmit(producer.Record{Topic: "orders", Value: large}, nil), errcode.NotEnoughReplicas)
		err := p.TrySubmit(producer.Record{Topic: "other", Value: large}, nil)
		require.ErrorIs(t, err, producer.ErrBufferFull)
		require.ErrorContains(t, err, "NOT_ENOUGH_REPLICAS")
		require.NotErrorIs(t, err, errcode.NotEnoughReplicas)

		r := producer.Record{Topic: "orders", Value: large}
		allocs := math.Inf(1)
		for range 20 { // the race detector makes the pools of package fmt drop a part of their buffers
			allocs = min(allocs, testing.AllocsPerRun(1, func() { _ = p.TrySubmit(r, nil) }))
		}
		require.LessOrEqual(t, allocs, 18.0, "a program that sheds load is refused for each record")
		p.Abandon()
	})
}

func TestRareFailuresReachTheLog(t *testing.T) {
	for _, code := range []errcode.Code{errcode.NotEnoughReplicas, errcode.TopicAuthorizationFailed} {
		withLog(t, func(t *testing.T, k *fakebroker.Cluster, p *producer.Producer, log *wiretest.Log) {
			k.Inject(fault.Produce().Error(code))
			for i := 1; i <= 3; i++ {
				_, err := p.Send(deadline(t, time.Second), text("orders", "v"))
				require.ErrorIs(t, err, code)
				require.Len(t, log.Lines("records have failed", "cause="+code.Name(), "topics=orders", "records=1"), i)
				time.Sleep(3 * time.Minute)
			}
			require.Len(t, log.Lines(), 3)
		})
	}
}

func TestTheLogCountsAllFailuresInFewLines(t *testing.T) {
	withLog(t, func(t *testing.T, _ *fakebroker.Cluster, p *producer.Producer, log *wiretest.Log) {
		large := producer.Record{Topic: "orders", Value: make([]byte, 2<<20)}
		for range 50 {
			require.ErrorIs(t, p.TrySubmit(large, nil), producer.ErrRecordTooLarge)
			time.Sleep(time.Second)
		}
		time.Sleep(time.Minute)
		require.Len(t, log.Lines(), 2)
		require.Len(t, log.Lines("record is too large", "records=49"), 1)
	})
}
