package channel

import (
	"context"
	"encoding/binary"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// outcome is what a request has come to.
type outcome struct {
	resp  message.Response
	err   error
	after time.Duration
}

// send sends a request and returns a channel for its outcome.
func send(t *testing.T, c *Channel, to Node, req message.Request, timeout time.Duration) chan outcome {
	got, start := make(chan outcome, 2), time.Now()
	c.Send(to, req, timeout, func(resp message.Response, err error) { got <- outcome{resp, err, time.Since(start)} })
	t.Cleanup(func() { require.Empty(t, got, "answered twice") })
	return got
}

var (
	one = Node{1, "broker-1:9092"}
	two = Node{2, "broker-2:9092"}
)

func heartbeatRequest(id int32) *message.BrokerHeartbeatRequest {
	req := message.NewBrokerHeartbeatRequest()
	req.BrokerId = id
	return req
}

// bubble runs a test in virtual time, against nodes with scripted responses.
func bubble(t *testing.T, o Options, script wiretest.Script, test func(t *testing.T, c *Channel, nodes *wiretest.Peer)) {
	synctest.Test(t, func(t *testing.T) {
		nodes := wiretest.NewCluster(2, func(r *wiretest.Request) message.Response {
			if r.Key == wire.KeyApiVersions {
				return greet(r)
			}
			return script(r)
		})
		for k := range wire.Keys {
			if low, high, ok := wire.ControllerVersions(k); ok {
				nodes.SetVersions(k, low, high)
			}
		}
		if o.Dial == nil {
			o.Dial = nodes.DialContext
		}
		c := New(o)
		defer nodes.Close()
		defer c.Close()
		test(t, c, nodes)
	})
}

// greet responds to ApiVersions. Node 2 has old versions.
func greet(r *wiretest.Request) message.Response {
	if r.Broker == 2 && r.Version > 3 {
		resp := &message.ApiVersionsResponse{ErrorCode: int16(errcode.UnsupportedVersion), ApiKeys: []message.ApiVersion{{ApiKey: int16(r.Key), MaxVersion: 3}}}
		frame, err := resp.AppendTo(wire.AppendInt32(make([]byte, 4), r.CorrelationID), 0)
		if err != nil {
			panic(err)
		}
		binary.BigEndian.PutUint32(frame, uint32(len(frame)-4))
		return wiretest.Bytes(frame)
	}
	return nil
}

func TestAnswersComeFromTheirNodes(t *testing.T) {
	bubble(t, Options{ClientID: "7"}, func(r *wiretest.Request) message.Response {
		resp := message.NewBrokerHeartbeatResponse()
		resp.ErrorCode = int16(r.Broker)
		return resp
	}, func(t *testing.T, c *Channel, nodes *wiretest.Peer) {
		first, second := send(t, c, one, heartbeatRequest(7), time.Second), send(t, c, two, heartbeatRequest(7), time.Second)
		require.EqualValues(t, 1, (<-first).resp.(*message.BrokerHeartbeatResponse).ErrorCode)
		require.EqualValues(t, 2, (<-second).resp.(*message.BrokerHeartbeatResponse).ErrorCode)
		for range 10 {
			require.NoError(t, (<-send(t, c, one, heartbeatRequest(7), time.Second)).err)
		}
		require.Equal(t, 2, nodes.Dialled(), "a connection is used again")
		require.Equal(t, "7", nodes.Requests(wire.KeyBrokerHeartbeat)[0].ClientID)
		time.Sleep(2 * time.Minute)
		require.Zero(t, nodes.Connections(0), "a connection that rests is closed")
		require.NoError(t, (<-send(t, c, one, heartbeatRequest(7), time.Second)).err)
	})
}

func TestAFetchThatWaitsHoldsUpNoVote(t *testing.T) {
	bubble(t, Options{}, func(r *wiretest.Request) message.Response {
		if r.Key == wire.KeyFetch {
			time.Sleep(500 * time.Millisecond)
		}
		return message.NewResponse(r.Key)
	}, func(t *testing.T, c *Channel, nodes *wiretest.Peer) {
		fetch := send(t, c, one, message.NewFetchRequest(), time.Second)
		synctest.Wait()
		vote := <-send(t, c, one, message.NewVoteRequest(), time.Second)
		require.NoError(t, vote.err)
		require.Zero(t, vote.after)
		require.Equal(t, 500*time.Millisecond, (<-fetch).after)
	})
}

func TestMoreRequestsThanConnectionsWaitInOrder(t *testing.T) {
	bubble(t, Options{Connections: 1, Queue: 3}, func(r *wiretest.Request) message.Response {
		time.Sleep(time.Second)
		return message.NewResponse(r.Key)
	}, func(t *testing.T, c *Channel, nodes *wiretest.Peer) {
		first := send(t, c, one, heartbeatRequest(0), time.Minute)
		synctest.Wait()
		all := []chan outcome{first}
		for i := range int32(4) {
			all = append(all, send(t, c, one, heartbeatRequest(1+i), time.Minute))
		}
		require.ErrorIs(t, (<-all[4]).err, ErrFull)
		for i, l := range all[:4] {
			got := <-l
			require.NoError(t, got.err)
			require.Equal(t, time.Duration(1+i)*time.Second, got.after)
		}
		require.Equal(t, 1, nodes.Dialled())
		for i, r := range nodes.Requests(wire.KeyBrokerHeartbeat) {
			require.EqualValues(t, i, r.Body.(*message.BrokerHeartbeatRequest).BrokerId)
		}
	})
}

func TestALateAnswerIsDropped(t *testing.T) {
	slow := true
	bubble(t, Options{Connections: 1}, func(r *wiretest.Request) message.Response {
		if slow {
			slow = false
			time.Sleep(3 * time.Second)
		}
		resp := message.NewBrokerHeartbeatResponse()
		resp.ErrorCode = int16(r.Body.(*message.BrokerHeartbeatRequest).BrokerId)
		return resp
	}, func(t *testing.T, c *Channel, nodes *wiretest.Peer) {
		first := send(t, c, one, heartbeatRequest(1), 2*time.Second)
		waits := send(t, c, one, heartbeatRequest(2), time.Second)
		synctest.Wait()
		third := send(t, c, one, heartbeatRequest(3), time.Minute)
		got := <-waits
		require.ErrorIs(t, got.err, ErrTimeout, "it was never sent")
		require.Equal(t, time.Second, got.after)
		got = <-first
		require.ErrorIs(t, got.err, ErrTimeout)
		require.Equal(t, 2*time.Second, got.after)
		require.EqualValues(t, 3, (<-third).resp.(*message.BrokerHeartbeatResponse).ErrorCode)
		require.Len(t, nodes.Requests(wire.KeyBrokerHeartbeat), 2)
	})
}

func TestANodeThatIsDownFailsAtOnceAndIsTriedAgainLater(t *testing.T) {
	bubble(t, Options{}, func(r *wiretest.Request) message.Response { return message.NewResponse(r.Key) }, func(t *testing.T, c *Channel, nodes *wiretest.Peer) {
		nodes.Stop(1)
		for _, ms := range []time.Duration{0, 50, 100, 200, 400, 500, 500} {
			list := []chan outcome{send(t, c, one, heartbeatRequest(1), time.Minute)}
			if ms > 0 {
				list = append(list, send(t, c, one, heartbeatRequest(1), time.Minute))
			}
			for _, l := range list {
				got := <-l
				require.Error(t, got.err)
				require.NotErrorIs(t, got.err, ErrLost)
				require.Equal(t, ms*time.Millisecond, got.after)
			}
		}
		nodes.Start(1)
		require.NoError(t, (<-send(t, c, one, heartbeatRequest(1), time.Minute)).err)
		nodes.Drop(1)
		synctest.Wait()
		got := <-send(t, c, one, heartbeatRequest(1), time.Minute)
		require.NoError(t, got.err, "a connection that ended while it rested is replaced")
		require.Zero(t, got.after)
	})
}

func TestAConnectionThatEndsLeavesTheOutcomeOpen(t *testing.T) {
	var nodes *wiretest.Peer
	bubble(t, Options{}, func(r *wiretest.Request) message.Response {
		go nodes.Drop(1)
		time.Sleep(time.Second)
		return message.NewResponse(r.Key)
	}, func(t *testing.T, c *Channel, n *wiretest.Peer) {
		nodes = n
		got := <-send(t, c, one, heartbeatRequest(1), time.Minute)
		require.ErrorIs(t, got.err, ErrLost)
		require.Zero(t, got.after)
	})
}

func TestCloseAnswersAllWhoWait(t *testing.T) {
	bubble(t, Options{Connections: 1}, func(r *wiretest.Request) message.Response {
		time.Sleep(time.Second)
		return message.NewResponse(r.Key)
	}, func(t *testing.T, c *Channel, _ *wiretest.Peer) {
		pending, waits := send(t, c, one, heartbeatRequest(1), time.Minute), send(t, c, one, heartbeatRequest(1), time.Minute)
		opening := send(t, c, two, heartbeatRequest(1), time.Minute)
		synctest.Wait()
		require.NoError(t, c.Close())
		late := send(t, c, one, heartbeatRequest(1), time.Minute)
		for _, l := range []chan outcome{pending, waits, opening, late} {
			got := <-l
			require.ErrorIs(t, got.err, ErrClosed)
			require.Zero(t, got.after)
		}
	})
}

func TestTheNewestVersionThatBothKnow(t *testing.T) {
	bubble(t, Options{}, func(r *wiretest.Request) message.Response { return message.NewResponse(r.Key) }, func(t *testing.T, c *Channel, nodes *wiretest.Peer) {
		nodes.SetVersions(wire.KeyVote, 0, 1)
		nodes.SetVersions(wire.KeyFetch, 99, 100)
		nodes.SetVersions(wire.KeyEndQuorumEpoch, 1, 0)
		require.NoError(t, (<-send(t, c, one, message.NewVoteRequest(), time.Second)).err)
		require.EqualValues(t, 1, nodes.Requests(wire.KeyVote)[0].Version)
		require.ErrorIs(t, (<-send(t, c, one, message.NewFetchRequest(), time.Second)).err, wire.ErrUnsupportedVersion)
		require.ErrorIs(t, (<-send(t, c, one, message.NewEndQuorumEpochRequest(), time.Second)).err, wire.ErrUnsupportedVersion)
		advance := message.NewVoteRequest()
		advance.Topics = []message.VoteRequestTopicData{{Partitions: []message.VoteRequestPartitionData{{PreVote: true}}}}
		require.ErrorIs(t, (<-send(t, c, one, advance, time.Second)).err, wire.ErrUnsupportedVersion, "version 1 has no place for PreVote")
		require.Equal(t, 1, nodes.Dialled(), "the connection is as good as before")
	})
}

func TestAnOlderNodeSaysWhichApiVersionsItKnows(t *testing.T) {
	bubble(t, Options{}, func(r *wiretest.Request) message.Response { return message.NewResponse(r.Key) }, func(t *testing.T, c *Channel, nodes *wiretest.Peer) {
		require.NoError(t, (<-send(t, c, two, heartbeatRequest(1), time.Second)).err)
		requested := nodes.Requests(wire.KeyApiVersions)
		require.Len(t, requested, 2)
		require.EqualValues(t, 3, requested[1].Version)
	})
}

func TestBytesThatAreNoAnswerEndTheConnection(t *testing.T) {
	for what, reply := range map[string][]byte{
		"too long":            {0x7f, 0, 0, 0},
		"negative":            {0xff, 0, 0, 0},
		"another correlation": {0, 0, 0, 10, 0, 0, 0, 99, 0, 0, 0, 0, 0, 0},
		"cut off":             {0, 0, 0, 5, 0, 0, 0, 1, 0},
	} {
		t.Run(what, func(t *testing.T) {
			dial := func(context.Context, string, string) (net.Conn, error) {
				ours, theirs := net.Pipe()
				go func() { // until the Channel hangs up
					defer theirs.Close()
					b := make([]byte, 1024)
					if _, err := theirs.Read(b); err == nil {
						_, _ = theirs.Write(reply)
						_, _ = theirs.Read(b)
					}
				}()
				return ours, nil
			}
			bubble(t, Options{Dial: dial}, nil, func(t *testing.T, c *Channel, _ *wiretest.Peer) {
				require.Error(t, (<-send(t, c, one, heartbeatRequest(1), time.Minute)).err)
			})
		})
	}
}
