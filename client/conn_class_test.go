package client_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

func TestLaneIsNotHeldUpByOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		peer := wiretest.New(func(req message.Request, _ int16) message.Response {
			switch req.(type) {
			case *message.JoinGroupRequest:
				time.Sleep(time.Minute)
				return req.NewResponse()
			case *message.HeartbeatRequest:
				return req.NewResponse()
			}
			return nil
		})
		defer peer.Close()
		cl, err := client.New(client.Cluster(peer))
		require.NoError(t, err)
		defer cl.Close()
		lane, free := seam.Lane(cl, seam.Group)
		require.Equal(t, "group-1", lane.String())
		other, freeOther := seam.Lane(cl, seam.Group)
		defer freeOther()
		require.NotEqual(t, lane, other)
		request := func(p seam.Purpose, req message.Request) time.Duration {
			began := time.Now()
			_, err := cl.Request(t.Context(), client.Broker(1).Via(p).Within(2*time.Minute), req)
			require.NoError(t, err)
			return time.Since(began)
		}
		joined := make(chan time.Duration, 1)
		go func() { joined <- request(lane, message.NewJoinGroupRequest()) }()
		synctest.Wait()
		require.Less(t, request(seam.Group, message.NewHeartbeatRequest()), time.Second)
		require.Less(t, request(other, message.NewHeartbeatRequest()), time.Second)
		up := peer.Connections(1)
		free()
		require.Equal(t, time.Minute, (<-joined).Truncate(time.Second), "what is under way is answered")
		synctest.Wait()
		require.Equal(t, up-1, peer.Connections(1), "then the connection goes")
		require.Len(t, peer.Requests(wire.KeyJoinGroup), 1)
	})
}
