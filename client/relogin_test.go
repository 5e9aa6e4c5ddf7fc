package client_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/sasl"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// sendFor sends one request after the other to broker 1.
func sendFor(t *testing.T, c *client.Client, d time.Duration) (sent int) {
	pause := wiretest.Effort(t, 5*time.Millisecond, time.Millisecond)
	for end := time.Now().Add(d); time.Now().Before(end); sent++ {
		_, err := c.Request(t.Context(), client.Broker(1), clusterRequest())
		require.NoError(t, err)
		time.Sleep(pause)
	}
	return sent
}

// Sessions of no use cost ten logins a second, not a processor, and requests still go through.
func TestShortSessionsCostTenLoginsASecond(t *testing.T) {
	for _, session := range []time.Duration{time.Millisecond, 20 * time.Millisecond, 150 * time.Millisecond} {
		synctest.Test(t, func(t *testing.T) {
			d := &doorman{session: session}
			peer, c := start(t, 1, d.respond, client.SASL(sasl.SCRAM256(sasl.User("alice", "wonder"))))
			require.Greater(t, sendFor(t, c, 5*time.Second), 45)
			require.Zero(t, d.late)
			require.LessOrEqual(t, d.logins, 51)
			require.Greater(t, d.logins, 20)
			require.Greater(t, d.logins, peer.Dialled())
		})
	}
}

func TestIdleConnectionsLogInWhenTheyAreUsed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := &doorman{session: time.Second}
		peer, c := start(t, 1, d.respond, client.SASL(sasl.SCRAM256(sasl.User("alice", "wonder"))))
		sendFor(t, c, time.Millisecond)
		logins, dialled := d.logins, peer.Dialled()
		time.Sleep(time.Minute)
		require.Equal(t, logins, d.logins)
		sendFor(t, c, time.Millisecond)
		require.Equal(t, logins+1, d.logins)
		require.Equal(t, dialled, peer.Dialled())
		require.Zero(t, d.late)
	})
}

// A broker refuses another user on the same connection, so the client takes a new one.
func TestAnotherUserGetsAnotherConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, seen := &doorman{session: time.Second}, &failed{}
		var user atomic.Value
		user.Store("alice")
		peer, c := start(t, 1, d.respond, client.Observe(seen), client.SASL(sasl.SCRAM256(func(context.Context) (sasl.Credentials, error) {
			return sasl.Credentials{Username: user.Load().(string), Password: "wonder"}, nil
		})))
		sendFor(t, c, 3*time.Second)
		dialled := peer.Dialled()
		user.Store("bob")
		sendFor(t, c, 3*time.Second)
		require.Equal(t, dialled+1, peer.Dialled())
		require.Empty(t, seen.errs)
	})
}

// Credentials that cannot be had for a while do no harm before the session ends, and requests go on when they can.
func TestCredentialsThatFailLater(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, seen := &doorman{session: 10 * time.Second}, &failed{}
		var down atomic.Bool
		peer, c := start(t, 1, d.respond, client.Observe(seen), client.SASL(sasl.SCRAM256(func(ctx context.Context) (sasl.Credentials, error) {
			if down.Load() {
				return sasl.Credentials{}, errors.New("vault is sealed")
			}
			return sasl.User("alice", "wonder")(ctx)
		})))
		sendFor(t, c, time.Second)
		down.Store(true)
		dialled := peer.Dialled()
		sendFor(t, c, 8*time.Second)
		require.Equal(t, dialled, peer.Dialled())
		require.Empty(t, seen.errs)
		time.AfterFunc(time.Second, func() { down.Store(false) })
		sendFor(t, c, 8*time.Second)
		require.Zero(t, d.late)
	})
}

// A broker that refuses or forgets the second login gets a new connection; calls wait no longer than they may.
func TestSecondLoginsThatFail(t *testing.T) {
	for _, response := range []message.Response{wiretest.HangUp, wiretest.NoAnswer} {
		synctest.Test(t, func(t *testing.T) {
			d, handshakes := &doorman{session: time.Second}, map[int]int{}
			peer, c := start(t, 1, func(r *wiretest.Request) message.Response {
				if r.Key == wire.KeySaslHandshake {
					d.mu.Lock()
					handshakes[r.Conn]++
					again := handshakes[r.Conn] > 1
					d.mu.Unlock()
					if again {
						return response
					}
				}
				return d.respond(r)
			}, client.SASL(sasl.SCRAM256(sasl.User("alice", "wonder"))), client.SetupTimeout(2*time.Second, 2*time.Second))
			sendFor(t, c, 10*time.Second)
			require.Zero(t, d.late)
			require.Greater(t, peer.Dialled(), 2)
			require.NoError(t, c.Close())
		})
	}
}

// Apache Kafka logs a token in that has just expired, and closes the connection at the next request.
func TestTokensThatExpireByTheBrokersClock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, c := start(t, 1, func(r *wiretest.Request) message.Response {
			switch r.Body.(type) {
			case *message.ApiVersionsRequest:
				return nil
			case *message.SaslHandshakeRequest:
				return new(message.SaslHandshakeResponse)
			case *message.SaslAuthenticateRequest:
				return new(message.SaslAuthenticateResponse)
			}
			return wiretest.HangUp
		}, client.SASL(sasl.Bearer(sasl.FixedToken("abc"))), client.APITimeout(time.Second), client.Logger(nil))
		_, err := c.Request(t.Context(), client.AnyBroker(), clusterRequest())
		require.ErrorContains(t, err, "expired by its clock: compare the clocks")
	})
}
