package machine

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client/seam/backoff"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

func TestTelemetryAsksAndPushes(t *testing.T) {
	start := time.Unix(1_000_000, 0)
	now, m := start, Telemetry{Rand: backoff.NewRand(1)}
	next := func() time.Duration {
		require.False(t, m.Due().IsZero())
		d := m.Due().Sub(now)
		now = m.Due()
		return d
	}
	require.Zero(t, m.Due())
	m.Begin(now)
	require.Equal(t, time.Second, next())
	require.False(t, m.Pushing())

	m.Asked(now, &message.GetTelemetrySubscriptionsResponse{PushIntervalMs: 300_000}, nil)
	require.False(t, m.Pushing(), "nobody wants anything")
	require.Equal(t, 5*time.Minute, next())

	wanted := &message.GetTelemetrySubscriptionsResponse{PushIntervalMs: 10_000, RequestedMetrics: []string{"a.b"}}
	m.Asked(now, wanted, nil)
	require.True(t, m.Pushing())
	require.True(t, m.Wants("a.b.c"))
	require.False(t, m.Wants("a.c"))
	require.InDelta(t, 10, next().Seconds(), 5, "the first push has jitter")

	m.Pushed(now, nil)
	require.Equal(t, 10*time.Second, next())
	m.Pushed(now, errors.New("connection lost"))
	require.Equal(t, 10*time.Second, next())
	m.Pushed(now, errcode.ThrottlingQuotaExceeded)
	require.True(t, m.Pushing())
	require.Equal(t, 10*time.Second, next())
	m.Pushed(now, errcode.UnknownSubscriptionId)
	require.False(t, m.Pushing(), "another subscription: ask at once")
	require.Zero(t, next())

	m.Asked(now, nil, errors.New("connection lost"))
	require.Equal(t, 10*time.Second, next())
	m.Asked(now, &message.GetTelemetrySubscriptionsResponse{PushIntervalMs: 1, RequestedMetrics: []string{"*"}}, nil)
	next()
	m.Pushed(now, nil)
	require.Equal(t, 100*time.Millisecond, next(), "no more often than a broker may ask for")
	m.Pushed(now, errcode.InvalidRecord)
	require.Zero(t, m.Due(), "a broker that cannot read them never will")
}
