package machine_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client/internal/machine"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/message"
)

func TestSessionsAreDueBeforeTheyEnd(t *testing.T) {
	sent := time.Unix(1000, 0)
	const ms = time.Millisecond
	for _, c := range []struct {
		life             time.Duration
		varied           float64
		first, due, shut time.Duration // first is due when no login was before on the connection
		spent            bool
	}{
		{time.Hour, 0, 51 * time.Minute, 51 * time.Minute, 57 * time.Minute, false},
		{time.Hour, 1, 57 * time.Minute, 57 * time.Minute, 57 * time.Minute, false},
		{time.Second, 0.5, 900 * ms, 1010 * ms, 950 * ms, false},
		{100 * ms, 0.5, 110 * ms, 95 * ms, 95 * ms, true},
		{ms, 0.5, 110 * ms, 950 * time.Microsecond, 950 * time.Microsecond, true},
	} {
		for _, renewed := range []bool{false, true} {
			s, due := machine.NewSession(sent, sent.Add(10*ms), c.life, renewed, c.varied), c.first
			if renewed {
				due = c.due
			}
			require.Equal(t, renewed && c.spent, s.Spent(), c.life)
			require.Equal(t, sent.Add(machine.LoginPause), s.NextLogin())
			at := sent
			for range 3 { // Deadline leads from one change to the next
				require.Equal(t, !at.Before(sent.Add(due)), s.Due(at), "%v due at %v", c.life, at.Sub(sent))
				require.Equal(t, !at.Before(sent.Add(c.shut)), s.Shut(at), "%v shut at %v", c.life, at.Sub(sent))
				next := s.Deadline(at)
				if next.IsZero() {
					break
				}
				require.True(t, next.After(at))
				at = next
			}
			require.True(t, s.Due(at) && s.Shut(at))
		}
	}
	for _, s := range []machine.Session{{}, machine.NewSession(sent, sent, 0, true, 0.5)} {
		require.False(t, s.Due(sent.AddDate(100, 0, 0)) || s.Shut(sent.AddDate(100, 0, 0)))
		require.Zero(t, s.Deadline(sent))
		require.Zero(t, s.NextLogin())
	}
}

func TestAnotherLoginBeginsWithTheMechanism(t *testing.T) {
	known := machine.NewVersions(versions(4, wire.KeySaslHandshake, wire.KeySaslAuthenticate).ApiKeys)
	h := machine.NewLogin(hello("PLAIN"), known, 0x7fffffff)
	head, req := sentRequest(t, h.Start())
	require.Equal(t, "PLAIN", req.(*message.SaslHandshakeRequest).Mechanism)
	require.EqualValues(t, 0x7fffffff, head.CorrelationID)
	require.True(t, h.Received(responseFrame(t, head, head.Version, new(message.SaslHandshakeResponse))).NeedToken)
	head, _ = sentRequest(t, h.Token([]byte("token")))
	require.Zero(t, head.CorrelationID, "ids start again after the last one")
	h.Received(responseFrame(t, head, head.Version, &message.SaslAuthenticateResponse{SessionLifetimeMs: 1000}))
	require.True(t, h.LoggedIn().Up)
	require.Equal(t, time.Second, h.SessionLifetime())
	require.EqualValues(t, 1, h.NextCorrelation())
}
