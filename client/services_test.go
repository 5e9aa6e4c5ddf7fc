package client_test

import (
	"context"
	"encoding/binary"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/sasl"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// The scripts of this file have habits that are reported of hosted services.

// helloVersions returns the versions of the ApiVersions requests so far.
func helloVersions(peer *wiretest.Peer) (all []int16) {
	for _, r := range peer.Requests(wire.KeyApiVersions) {
		all = append(all, r.Version)
	}
	return all
}

func TestAHangUpAtApiVersionsIsFollowedByAnOlderVersion(t *testing.T) {
	for _, c := range []struct {
		name         string
		most, listed int16
		first        []int16
	}{
		{"as Event Hubs", 3, 3, []int16{5, 3}},
		{"only version 0", 0, 0, []int16{5, 3, 0}},
		{"lists more than it takes", 3, 4, []int16{5, 3, 5, 3}},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				peer, cl := start(t, 1, func(r *wiretest.Request) message.Response {
					if r.Key == wire.KeyApiVersions && r.Version > c.most {
						return wiretest.HangUp
					}
					return serveCluster(r)
				})
				peer.SetVersions(wire.KeyApiVersions, 0, c.listed)
				_, err := cl.Request(t.Context(), client.AnyBroker(), clusterRequest())
				require.NoError(t, err)
				require.Equal(t, c.first, helloVersions(peer))

				peer.Drop(1)
				_, err = cl.Request(t.Context(), client.AnyBroker(), clusterRequest())
				require.NoError(t, err)
				require.Equal(t, append(c.first, c.most), helloVersions(peer), "the version is remembered")

				other, err := client.New(client.Cluster(peer))
				require.NoError(t, err)
				defer other.Close()
				_, err = other.Diagnose(t.Context(), -1)
				require.NoError(t, err)
			})
		})
	}
}

// Version 0 has no features, and only version 5 checks who the broker is.
func TestAHangUpByAccidentDoesNotLowerTheVersion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var hangUps atomic.Int32
		peer, cl := start(t, 1, func(r *wiretest.Request) message.Response {
			if r.Key == wire.KeyApiVersions && hangUps.Add(-1) >= 0 {
				return wiretest.HangUp
			}
			return serveCluster(r)
		})
		for range 2 {
			hangUps.Store(2)
			peer.Drop(1)
			_, err := cl.Request(t.Context(), client.AnyBroker(), clusterRequest())
			require.NoError(t, err)
		}
		require.Equal(t, []int16{5, 3, 0, 5, 5, 5, 5}, helloVersions(peer))
	})
}

// refusing is a broker that accepts every login, except while refusal returns a text.
func refusing(refusal func() string) wiretest.Script {
	return func(r *wiretest.Request) message.Response {
		switch r.Key {
		case wire.KeySaslHandshake:
			return new(message.SaslHandshakeResponse)
		case wire.KeySaslAuthenticate:
			if text := refusal(); text != "" {
				return &message.SaslAuthenticateResponse{ErrorCode: int16(errcode.SaslAuthenticationFailed), ErrorMessage: &text}
			}
			return new(message.SaslAuthenticateResponse)
		}
		return serveCluster(r)
	}
}

func aboutConnecting(log []string) []string {
	return slices.DeleteFunc(log, func(line string) bool { return !strings.Contains(line, "cannot connect") })
}

func TestTooManyConnectsIsRetried(t *testing.T) {
	for _, m := range []sasl.Mechanism{sasl.Plain(sasl.User("alice", "wonder")), sasl.Bearer(sasl.FixedToken("abc"))} {
		log := heard(t, func(t *testing.T) {
			began := time.Now()
			_, cl := start(t, 1, refusing(func() string {
				if time.Since(began) < time.Second {
					return "[0b1c]: Too many connects"
				}
				return ""
			}), client.SASL(m))
			_, err := cl.Request(t.Context(), client.AnyBroker(), clusterRequest())
			require.NoError(t, err)
		})
		log = aboutConnecting(log)
		require.Len(t, log, 1)
		require.Regexp(t, "WARN.*Too many connects.*limits new connections", log[0])
		require.NotContains(t, log[0], "password")
	}
}

func TestARefusalAfterAGoodLoginIsRetriedWithinTheLimit(t *testing.T) {
	log := heard(t, func(t *testing.T) {
		var refuse atomic.Bool
		peer, cl := start(t, 1, refusing(func() string {
			if refuse.Load() {
				return "invalid credentials"
			}
			return ""
		}), client.SASL(sasl.Plain(sasl.User("alice", "wonder"))))
		request := func() error {
			peer.Drop(1)
			_, err := cl.Request(t.Context(), client.AnyBroker(), clusterRequest())
			return err
		}
		require.NoError(t, request())

		refuse.Store(true)
		time.AfterFunc(time.Second, func() { refuse.Store(false) })
		require.NoError(t, request())

		refuse.Store(true)
		began, dialled := time.Now(), peer.Dialled()
		err := request()
		require.ErrorIs(t, err, client.ErrAuth)
		require.ErrorIs(t, err, client.ErrTimeout)
		require.ErrorContains(t, err, "check the password of alice")
		require.Equal(t, cl.Config().APITimeout, time.Since(began))
		require.Less(t, peer.Dialled()-dialled, 80, "about one login a second")
	})
	log = aboutConnecting(log)
	require.Regexp(t, "WARN.*invalid credentials", log[0])
	require.NotContains(t, log[0], " for=", "the first refusal is a warning at once")
	require.Less(t, len(log), 8, strings.Join(log, "\n"))
}

func TestARefusalWithNullBytesKeepsItsReason(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		refuse := refusing(func() string { return "no such policy" })
		peer, cl := start(t, 1, func(r *wiretest.Request) message.Response {
			if r.Key != wire.KeySaslAuthenticate {
				return refuse(r)
			}
			frame, _ := wiretest.AppendResponse(nil, r, refuse(r))
			binary.BigEndian.PutUint32(frame[len(frame)-4:], 0xffffffff) // version 0 ends with the length of the bytes
			return wiretest.Bytes(frame)
		}, client.SASL(sasl.Plain(sasl.User("alice", "wonder"))))
		peer.SetVersions(wire.KeySaslAuthenticate, 0, 0)
		_, err := cl.Request(t.Context(), client.AnyBroker(), clusterRequest())
		require.ErrorIs(t, err, client.ErrAuth)
		require.ErrorContains(t, err, "no such policy")
	})
}

// issue sends a call to broker 1 on the connection for records, and returns where its reply arrives.
func issue(cl *client.Client, req message.Request, noResponse bool) <-chan seam.Reply {
	done := make(chan seam.Reply, 1)
	seam.Issue(cl, 1, seam.Produce, &seam.Call{Key: req.Key(), NoResponse: noResponse, Append: req.AppendTo,
		Done: func(r seam.Reply) { done <- r }})
	return done
}

func TestResponsesToAcksZeroAreDiscarded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		peer, cl := start(t, 1, func(r *wiretest.Request) message.Response {
			if r.Key == wire.KeyProduce {
				return new(message.ProduceResponse)
			}
			return serveCluster(r)
		})
		_, err := cl.AwaitTopics(t.Context())
		require.NoError(t, err)
		for i := range 50 {
			issue(cl, message.NewProduceRequest(), true)
			if i%2 == 0 { // a request waits for its own response meanwhile
				waiting := issue(cl, clusterRequest(), false)
				issue(cl, message.NewProduceRequest(), true)
				require.NoError(t, (<-waiting).Err)
			}
			time.Sleep(time.Second)
		}
		require.Len(t, peer.Requests(wire.KeyProduce), 75)
		require.Equal(t, 2, peer.Dialled(), "one for metadata, one for records")
	})
}

func TestAHangUpAtALargeRequestNamesItsSize(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, cl := start(t, 1, func(r *wiretest.Request) message.Response {
			if r.Key == wire.KeyProduce {
				return wiretest.HangUp
			}
			return nil
		})
		_, err := cl.AwaitTopics(t.Context())
		require.NoError(t, err)
		req := message.NewProduceRequest()
		req.TopicData = []message.TopicProduceData{{PartitionData: []message.PartitionProduceData{{Records: make([]byte, 1_047_000)}}}}
		err = (<-issue(cl, req, false)).Err
		require.Regexp(t, `hint: .* 10470\d\d bytes.*MaxRequestSize\(1_000_000\)`, err.Error())
		require.NotContains(t, err.Error(), "login")
	})
}

// Before KIP-219 the broker delays the response itself.
func TestAThrottleOfAnOldVersionIsNotWaitedForAgain(t *testing.T) {
	for version, wait := range map[int16]time.Duration{6: 0, 7: 0, 8: time.Second} {
		synctest.Test(t, func(t *testing.T) {
			peer, cl := start(t, 1, func(r *wiretest.Request) message.Response {
				if r.Key == wire.KeyFetch {
					return &message.FetchResponse{ThrottleTimeMs: 1000}
				}
				return nil
			})
			peer.SetVersions(wire.KeyFetch, 4, version)
			began := time.Now()
			for range 2 {
				_, err := cl.Request(t.Context(), client.AnyBroker(), message.NewFetchRequest())
				require.NoError(t, err)
			}
			require.Equal(t, wait, time.Since(began), "version %d", version)
			require.Equal(t, 2*time.Second, cl.Metrics().Throttled)
		})
	}
}

// The limit of a call may end its last attempt. The error then still has the reason for which the others failed.
func TestAnAttemptThatTheLimitCutsShortKeepsTheEarlierReason(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var requested atomic.Int32
		_, cl := start(t, 1, func(r *wiretest.Request) message.Response {
			if r.Key != wire.KeyDescribeCluster {
				return nil
			}
			if requested.Add(1) > 1 {
				time.Sleep(2 * time.Second)
			}
			resp := message.NewDescribeClusterResponse()
			resp.ErrorCode = int16(errcode.NotController)
			return resp
		})
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, err := cl.Request(ctx, client.AnyBroker(), clusterRequest())
		time.Sleep(2 * time.Second)
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.ErrorIs(t, err, errcode.NotController)
	})
}
