package control_test

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"io"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/record"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

const outOfOrder = errcode.OutOfOrderSequenceNumber

// sender is an idempotent producer whose batches a test sends one by one, without retries.
type sender struct {
	*lab
	id    int64
	epoch int16
	topic wire.UUID // the id of orders that it has cached; zero is the current one
}

// to sends a batch to a broker. The result is NetworkException if no response comes.
func (s *sender) to(broker, sequence int32) errcode.Code {
	b := record.NewBuilder(nil)
	b.Append(time.Now().UnixMilli(), nil, fmt.Append(nil, sequence), nil)
	batch := b.Seal(record.Stamp{ProducerID: s.id, ProducerEpoch: s.epoch, BaseSequence: sequence})
	req := message.NewProduceRequest()
	req.Acks, req.TimeoutMs = -1, 1000
	req.TransactionalId = nil
	req.TopicData = []message.TopicProduceData{{Name: "orders", TopicId: cmp.Or(s.topic, s.numbers().topic),
		PartitionData: []message.PartitionProduceData{{Records: batch}}}}
	// The header: Produce, version 13, correlation id 1, no client id, no tags. A client would retry.
	const version = 13
	frame, err := req.AppendTo([]byte{0, 0, 0, version, 0, 0, 0, 1, 0xff, 0xff, 0}, version)
	require.NoError(s, err)
	conn, err := s.k.DialContext(s.Context(), "tcp", s.k.Addrs()[broker-1])
	require.NoError(s, err)
	defer conn.Close()
	size := binary.BigEndian.AppendUint32(nil, uint32(len(frame)))
	_, err = conn.Write(append(size, frame...))
	require.NoError(s, err)
	if _, err := io.ReadFull(conn, size); err != nil {
		return errcode.NetworkException
	}
	frame = make([]byte, binary.BigEndian.Uint32(size))
	_, err = io.ReadFull(conn, frame)
	require.NoError(s, err)
	resp := message.NewProduceResponse()
	require.NoError(s, resp.ReadFrom(wire.NewReader(frame[5:]), version))
	return errcode.Code(resp.Responses[0].PartitionResponses[0].ErrorCode)
}

func (s *sender) leader() int32 { return s.k.Leader("orders", 0) }

// expect sends batches to the leader.
func (s *sender) expect(want errcode.Code, sequences ...int32) {
	s.Helper()
	for _, sequence := range sequences {
		require.Equal(s, want, s.to(s.leader(), sequence), "sequence %d", sequence)
	}
}

func (s *sender) failOnce(effect string) {
	s.post("/rules/add", `{"apis":["Produce"],"times":1,%s}`, effect)
}

// refuse has a rule refuse a batch.
func (s *sender) refuse(sequence int32) {
	s.Helper()
	s.failOnce(`"error":"NOT_ENOUGH_REPLICAS"`)
	s.expect(errcode.NotEnoughReplicas, sequence)
}

// ends checks the last records of orders.
func (s *sender) ends(values ...string) {
	s.Helper()
	all := s.values()
	require.Equal(s, values, all[max(0, len(all)-len(values)):])
}

var resetForms = map[string]string{"empty": "{}", "snapshot": `{"snapshot":"s"}`}

// acrossResets runs a test for each form of reset, or in the quick sample for one. Its producer has written the
// sequences 0 to 2.
func acrossResets(t *testing.T, quickForm string, test func(s *sender, reset func())) {
	for name, body := range wiretest.QuickCases(t, resetForms, quickForm) {
		t.Run(name, func(t *testing.T) {
			inLab(t, 3, func(l *lab) {
				s := &sender{lab: l, id: l.numbers().producer}
				s.expect(errcode.None, 0)
				l.post("/snapshots/save", `{"snapshot":"s"}`)
				s.expect(errcode.None, 1, 2)
				test(s, func() { l.post("/reset", "%s", body) })
			})
		})
	}
}

func TestNoBatchOvertakesTheFirstAfterAReset(t *testing.T) {
	losses := map[string]func(s *sender, reset func()){
		"error":     func(s *sender, _ func()) { s.refuse(3) },
		"never met": func(*sender, func()) {},
		"dropped connection": func(s *sender, _ func()) {
			s.failOnce(`"action":"drop_connection"`)
			s.expect(errcode.NetworkException, 3)
		},
		"wrong leader": func(s *sender, _ func()) {
			require.Equal(s, errcode.NotLeaderOrFollower, s.to(s.leader()%3+1, 3))
		},
		"new leader": func(s *sender, _ func()) {
			s.refuse(3)
			s.post("/leaders/move", `{"topic":"orders","partition":0,"broker":%d}`, s.leader()%3+1)
		},
		"truncated": func(s *sender, _ func()) {
			old := s.leader()
			s.post("/network/split", `{"nodes":[%d]}`, old)
			require.Equal(s, errcode.RequestTimedOut, s.to(old, 3))
			s.post("/brokers/kill", `{"brokers":[%d]}`, old)
			time.Sleep(20 * time.Second)
		},
		"more resets": func(s *sender, reset func()) {
			s.refuse(3)
			reset()
			reset()
		},
	}
	for i, name := range slices.Sorted(maps.Keys(losses)) {
		t.Run(name, func(t *testing.T) {
			acrossResets(t, []string{"empty", "snapshot"}[i%2], func(s *sender, reset func()) {
				reset()
				losses[name](s, reset)
				s.expect(outOfOrder, 4, 5)
				s.expect(errcode.None, 3, 4, 5)
				s.ends("3", "4", "5")
			})
		})
	}
}

func TestNoBatchOvertakesARetryFromBeforeAReset(t *testing.T) {
	acrossResets(t, "snapshot", func(s *sender, reset func()) {
		s.failOnce(`"action":"lose_response"`)
		s.expect(errcode.NetworkException, 3)
		reset()
		s.failOnce(`"action":"drop_connection"`)
		s.expect(errcode.NetworkException, 3)
		s.expect(outOfOrder, 4)
		s.expect(errcode.None, 3, 4)
		s.ends("3", "4")
	})
}

func TestNoBatchOvertakesOneWithAnOldTopicID(t *testing.T) {
	for _, c := range []struct {
		deleted bool
		resets  int
	}{{false, 1}, {false, 3}, {true, 1}} {
		inLab(t, 3, func(l *lab) {
			s := &sender{lab: l, id: l.numbers().producer, topic: l.numbers().topic}
			if c.deleted {
				_, err := admin.New(l.cl).DeleteTopics(l.Context(), "orders")
				require.NoError(l, err)
			}
			for range c.resets {
				l.post("/reset", "")
			}
			s.expect(errcode.UnknownTopicId, 0)
			s.topic = wire.UUID{}
			s.expect(outOfOrder, 1)
			s.expect(errcode.None, 0, 1)
			s.ends("0", "1")
		})
	}
}

func TestAProducerThatGivesUpABatchGoesOnAfterAReset(t *testing.T) {
	t.Run("with a new epoch", func(t *testing.T) {
		acrossResets(t, "snapshot", func(s *sender, reset func()) {
			reset()
			s.refuse(3)
			s.epoch++
			s.expect(outOfOrder, 1)
			s.expect(errcode.None, 0, 1)
		})
	})
	t.Run("with the same epoch", func(t *testing.T) {
		acrossResets(t, "empty", func(s *sender, reset func()) {
			reset()
			for range 3 {
				s.refuse(3)
				s.expect(outOfOrder, 4, 5)
				time.Sleep(time.Minute)
			}
			s.expect(outOfOrder, 5)
			s.expect(errcode.None, 4, 5)
		})
	})
}

// KAFKA-15591: a producer's very first batch may have any sequence.
func TestANewProducerBeginsAtAnySequenceAsInKafka(t *testing.T) {
	inLab(t, 1, func(l *lab) {
		for range 2 {
			s := &sender{lab: l, id: l.numbers().producer}
			s.refuse(0)
			s.expect(errcode.None, 1)
			l.post("/reset", "")
		}
	})
}
