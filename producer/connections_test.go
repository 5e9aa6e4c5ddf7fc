package producer_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire"
)

func TestConnectionsFollowBrokersThatSwapAddresses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLeaders(t, 2)
		l.SetVersions(wire.KeyApiVersions, 0, 4) // version 5 lets a broker refuse a connection that is meant for another
		l.hints.Store(false)
		l.lead(0, 1, 2)
		p := l.producer()
		sendToBoth := func(limit time.Duration) {
			for partition := range int32(2) {
				requireSent(t, p, producer.Record{Topic: "t"}.To(partition), limit)
			}
		}
		sendToBoth(time.Second)
		l.Stop(1)
		l.Stop(2)
		time.Sleep(20 * time.Second)
		l.Move(1, "broker-2:9092")
		l.Move(2, "broker-1:9092")
		l.Start(1)
		l.Start(2)
		sendToBoth(15 * time.Second)
	})
}

// A broker that throttles reads nothing from the connection for that long, whatever is under way.
func TestThrottleLongerThanRequestTimeoutCostsNoRetry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		quota := fakebroker.Quota(fakebroker.QuotaSpec{ProducerByteRate: 100})
		_, p := start(t, []fakebroker.Option{fakebroker.Topic("t", 1), quota},
			producer.BatchSize(5000), producer.DeliveryTimeout(time.Hour))
		requireSent(t, p, producer.Record{Topic: "t"}, time.Second)
		dials := p.Client().Metrics().Dials
		for range 8 {
			require.NoError(t, p.Submit(t.Context(), producer.Record{Topic: "t", Value: make([]byte, 4900)}, nil))
		}
		require.NoError(t, p.Flush(t.Context()))
		m := p.Client().Metrics()
		require.Greater(t, m.Throttled, 5*time.Minute)
		require.Equal(t, dials, m.Dials)
		require.Zero(t, m.RequestErrors)
	})
}
