package client_test

import (
	"context"
	"errors"
	"runtime"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

func TestQueueIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, c := start(t, 1, func(r *wiretest.Request) message.Response {
			if r.Key == wire.KeyDescribeCluster {
				return wiretest.NoAnswer
			}
			return nil
		}, func(c *client.Config) { c.MaxQueued = 3 })
		_, err := c.AwaitTopics(t.Context())
		require.NoError(t, err)
		var refused error
		for range 4 {
			seam.Issue(c, 1, seam.Fetch, &seam.Call{Key: wire.KeyDescribeCluster, Append: clusterRequest().AppendTo, Done: func(r seam.Reply) { refused = r.Err }})
		}
		require.ErrorIs(t, refused, client.ErrQueueFull)
		require.ErrorContains(t, refused, "Config.MaxQueued")
	})
}

// A call to a broker that metadata is just adding is either sent or fails as unknown. It never fails with ErrClosed.
func TestBrokerThatBecomesKnownMeanwhile(t *testing.T) {
	for range 20 {
		synctest.Test(t, func(t *testing.T) {
			_, c := start(t, 2, serveCluster)
			seam.AddTopics(c, "orders")
			for done := make(chan seam.Reply, 1); ; {
				seam.Issue(c, 2, seam.Fetch, &seam.Call{Key: wire.KeyDescribeCluster, Append: clusterRequest().AppendTo, Done: func(r seam.Reply) { done <- r }})
				if r := <-done; r.Err == nil {
					return
				} else if !errors.Is(r.Err, client.ErrUnknownBroker) {
					t.Fatal(r.Err)
				}
				runtime.Gosched()
			}
		})
	}
}

// ending cancels a ctx after the response has arrived, and before the caller has seen it.
type ending struct {
	message.Request
	end func()
}

func (e ending) NewResponse() message.Response {
	e.end()
	return e.Request.NewResponse()
}

// What a broker has decided is the error, also when ctx ends meanwhile; the cause of that is added only where another
// attempt would have followed.
func TestVerdictOutlivesTheEndOfCtx(t *testing.T) {
	for code, again := range map[errcode.Code]bool{errcode.ClusterAuthorizationFailed: false, errcode.RequestTimedOut: true} {
		synctest.Test(t, func(t *testing.T) {
			_, c := start(t, 1, func(r *wiretest.Request) message.Response {
				if r.Key != wire.KeyDescribeCluster {
					return nil
				}
				return &message.DescribeClusterResponse{ErrorCode: int16(code)}
			})
			enough := errors.New("enough")
			ctx, cancel := context.WithCancelCause(t.Context())
			_, err := c.Request(ctx, client.AnyBroker(), ending{clusterRequest(), func() { cancel(enough) }})
			require.ErrorIs(t, err, code)
			require.Equal(t, again, errors.Is(err, enough))
		})
	}
}

// enders ends a ctx when a call has ended, before its Done.
type enders struct {
	client.NopObserver
	end atomic.Pointer[context.CancelCauseFunc]
}

func (e *enders) Requested(client.RequestEvent) {
	if end := e.end.Load(); end != nil {
		(*end)(errors.New("enough"))
	}
}

// An outcome that is there when ctx ends is not thrown away.
func TestOutcomeThatIsThereIsTaken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := new(enders)
		_, c := start(t, 1, func(r *wiretest.Request) message.Response {
			if r.Key == wire.KeyDescribeCluster {
				return wiretest.NoAnswer
			}
			return nil
		}, client.Observe(o), func(c *client.Config) { c.MaxQueued = 1 })
		_, err := c.AwaitTopics(t.Context())
		require.NoError(t, err)
		seam.Issue(c, 1, seam.Fetch, &seam.Call{Key: wire.KeyDescribeCluster, Append: clusterRequest().AppendTo, Done: func(seam.Reply) {}})
		synctest.Wait() // it is under way: in the writer's hands, between queue and socket, it would not count
		for range 20 {  // a choice among ready channels is made by chance
			ctx, cancel := context.WithCancelCause(t.Context())
			o.end.Store(&cancel)
			_, err = c.Request(ctx, client.Broker(1).Via(seam.Fetch), clusterRequest())
			require.ErrorContains(t, err, "enough")
			require.ErrorIs(t, err, client.ErrQueueFull)
		}
		o.end.Store(nil)
	})
}

func TestEncodingErrorEndsOneCallOnly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, c := start(t, 1, serveCluster)
		_, err := c.AwaitTopics(t.Context())
		require.NoError(t, err)
		done := make(chan seam.Reply, 2)
		broken := errors.New("no such field")
		seam.Issue(c, 1, seam.Fetch, &seam.Call{Key: wire.KeyDescribeCluster, Done: func(r seam.Reply) { done <- r },
			Append: func(dst []byte, version int16) ([]byte, error) { return nil, broken }})
		seam.Issue(c, 1, seam.Fetch, &seam.Call{Key: wire.KeyDescribeCluster, Append: clusterRequest().AppendTo, Done: func(r seam.Reply) { done <- r }})
		first, second := <-done, <-done
		require.ErrorIs(t, first.Err, broken)
		require.False(t, first.Written)
		require.NoError(t, second.Err)
	})
}

func TestUnsupportedRequestNamesBothRanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		peer, c := start(t, 1, serveCluster)
		peer.SetVersions(wire.KeyDescribeCluster, 0, 0)
		_, err := c.Request(t.Context(), client.AnyBroker().Versions(1, 2), clusterRequest())
		require.ErrorIs(t, err, client.ErrUnsupportedVersion)
		require.ErrorContains(t, err, "the broker speaks 0 to 0")
		peer.SetVersions(wire.KeyDescribeCluster, 0, -1)
		peer.Drop(1)
		synctest.Wait()
		_, err = c.Request(t.Context(), client.AnyBroker(), clusterRequest())
		require.ErrorContains(t, err, "does not know DescribeCluster")
	})
}
