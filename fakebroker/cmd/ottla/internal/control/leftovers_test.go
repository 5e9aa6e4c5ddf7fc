package control_test

import (
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/record"
)

// holdingFaults keep a record from its consumer. Each is a path and its body. LEADER and OTHERS stand for brokers.
var holdingFaults = []string{
	`/network/delay {"delay_ms":3000}`,
	`/network/delay {"delay_ms":20000,"nodes":[-1]}`,
	`/network/delay {"delay_ms":3000,"nodes":[OTHERS]}`,
	`/network/bandwidth {"bytes_per_second":10,"nodes":[-1]}`,
	`/network/drop {"from":-1,"to":LEADER,"one_way":true}`,
	`/network/drop {"from":LEADER,"to":-1,"one_way":true}`,
	`/network/split {"nodes":[-1]}`,
	`/network/split {"nodes":[LEADER]}`,
	`/brokers/pause {}`,
	`/brokers/pause {"brokers":[OTHERS]}`,
	`/brokers/kill {"brokers":[OTHERS]}`,
}

func (l *lab) startFault(fault string) {
	leader := l.k.Leader("orders", 0)
	others := fmt.Sprintf("%d,%d", leader%3+1, (leader+1)%3+1)
	path, body, _ := strings.Cut(strings.NewReplacer("LEADER", fmt.Sprint(leader), "OTHERS", others).Replace(fault), " ")
	l.post(path, "%s", body)
}

// dialLeader returns a connection to the leader of orders that has had a response.
func (l *lab) dialLeader() net.Conn {
	conn, err := l.k.DialContext(l.Context(), "tcp", l.k.Addrs()[l.k.Leader("orders", 0)-1])
	require.NoError(l, err)
	l.Cleanup(func() { conn.Close() })
	l.writeRequest(conn, &message.ApiVersionsRequest{}, 0)
	var size uint32
	require.NoError(l, binary.Read(conn, binary.BigEndian, &size))
	_, err = io.CopyN(io.Discard, conn, int64(size))
	require.NoError(l, err)
	return conn
}

func (l *lab) writeRequest(conn net.Conn, req message.Request, version int16) {
	frame, err := req.AppendTo(wire.AppendRequestHeader(make([]byte, 4), req.Key(), version, 1, nil), version)
	require.NoError(l, err)
	binary.BigEndian.PutUint32(frame, uint32(len(frame)-4))
	_, err = conn.Write(frame)
	require.NoError(l, err)
}

// pipeline writes three Produce requests, and reads no response.
func (l *lab) pipeline(conn net.Conn, value string) {
	for range 3 {
		b := record.NewBuilder(nil)
		b.Append(time.Now().UnixMilli(), nil, []byte(value), nil)
		l.writeRequest(conn, &message.ProduceRequest{Acks: -1, TimeoutMs: 30_000, TopicData: []message.TopicProduceData{
			{Name: "orders", PartitionData: []message.PartitionProduceData{{Records: b.Seal(record.NoProducer())}}}}}, 9)
	}
}

func TestNothingThatAFaultHoldsArrivesAfterACleanSlate(t *testing.T) {
	// The broker may not see a close: it can wait behind megabytes in the client's socket, or behind a proxy.
	for _, closes := range []bool{true, false} {
		inLab(t, 3, func(l *lab) {
			p := l.producer()
			values, _ := l.run(consumer.Group("billing"), consumer.From(consumer.Earliest))
			for _, fault := range holdingFaults {
				group := l.post("/wait/group", `{"group":"billing"}`)
				conn := l.dialLeader()
				l.startFault(fault)
				l.pipeline(conn, "held by "+fault)
				time.Sleep(200 * time.Millisecond)
				if closes {
					require.NoError(l, conn.Close())
				}
				for len(values) > 0 { // only the responses were held
					<-values
				}

				l.post("/clean", "")
				if !strings.Contains(fault, "kill") { // the member's coordinator may have been killed
					require.Equal(l, group, l.post("/wait/group", `{"group":"billing"}`), fault)
				}
				require.Less(l, timed(func() { l.send(p, "new") }), 2*time.Second, fault)
				l.expect(values, "new")
				time.Sleep(4 * time.Second)
				require.Equal(l, []string{"new"}, l.values(), fault)
				require.Empty(l, values, fault)
				l.post("/clean", "")
			}
		})
	}
}

func TestACleanSlateKeepsTheConnectionsOfAConsumerWithoutARecordToCome(t *testing.T) {
	inLab(t, 1, func(l *lab) {
		l.run(consumer.Group("billing"))
		l.post("/wait/group", `{"group":"billing"}`)
		before := l.k.Requests(wire.KeyApiVersions)
		l.post("/network/drop", `{"from":-1,"to":1}`)
		l.post("/clean", "")
		time.Sleep(5 * time.Second)
		require.Equal(l, before, l.k.Requests(wire.KeyApiVersions), "it has connected again")
	})
}

// Bytes keep their time of arrival when their fault ends.
func TestACleanSlateDropsWhatAnEndedFaultStillDelays(t *testing.T) {
	inLab(t, 1, func(l *lab) {
		busy, idle := l.dialLeader(), l.dialLeader()
		l.post("/network/delay", `{"delay_ms":3000}`)
		l.pipeline(busy, "old")
		l.post("/network/heal", "")
		l.post("/clean", "")

		l.pipeline(idle, "new")
		time.Sleep(4 * time.Second)
		require.Equal(l, []string{"new", "new", "new"}, l.values())
	})
}
