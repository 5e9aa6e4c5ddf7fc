package server

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/network"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/record"
)

// Acknowledged records survive a power cut when the topic's configs say so: at once with flush.messages=1, after
// flush.ms, and soon after their segment is rolled.
func TestAcknowledgedRecordsSurviveAPowerCut(t *testing.T) {
	for configs, wait := range map[string]time.Duration{
		"flush.messages=1": 0,
		"flush.messages=1 internal.segment.bytes=200": 0,
		"flush.ms=5000":                            7 * time.Second,
		"internal.segment.bytes=100":               2 * time.Second, // a segment for each record, and the last one is not finished
		"internal.segment.bytes=200 flush.ms=5000": 7 * time.Second,
	} {
		t.Run(configs, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := openShop(t, configs, nil)
				for n := range 10 {
					s.write(fmt.Sprint(n))
					time.Sleep(wait)
					safe := s.log.LogEndOffset()
					if configs == "internal.segment.bytes=100" {
						safe--
					}
					for seed := range uint64(3) {
						s.survives(safe, rand.New(rand.NewPCG(seed, uint64(n))))
					}
				}
			})
		})
	}
}

// survives cuts the power and starts a broker on what is left: everything below an offset, and nothing else but what came next.
func (s *shop) survives(below int64, rnd *rand.Rand) {
	b, conn := openBroker(s.t, s.fs.Crash(rnd), nil)
	defer func() { require.NoError(s.t, errors.Join(conn.Close(), b.Close())) }()
	log, ok := b.Log("orders", 0)
	require.True(s.t, ok || below == 0)
	if !ok {
		return
	}
	require.GreaterOrEqual(s.t, log.LogEndOffset(), below)
	after := shop{admin: s.admin, log: log}
	require.True(s.t, bytes.HasPrefix(s.stored(), after.stored()))
}

// produce appends a record of its own batch to partition 0 of a topic.
func (a *admin) produce(topic, value string) *message.PartitionProduceResponse {
	r := record.NewBuilder(nil)
	r.Append(time.Now().UnixMilli(), nil, []byte(value), nil)
	req := message.NewProduceRequest()
	req.Acks, req.TimeoutMs = -1, 30_000
	req.TopicData = []message.TopicProduceData{{Name: topic, PartitionData: []message.PartitionProduceData{{Records: r.Seal(record.NoProducer())}}}}
	return &send[*message.ProduceResponse](a, 12, req).Responses[0].PartitionResponses[0]
}

func (a *admin) delete(topic string) {
	resp := send[*message.DeleteTopicsResponse](a, 6, &message.DeleteTopicsRequest{Topics: []message.DeleteTopicState{{Name: &topic}}})
	require.Equal(a.t, errcode.None, errcode.Code(resp.Responses[0].ErrorCode))
}

// After a power cut, the directory of a deleted topic may have its old name again. It must neither block a new topic of
// that name nor give it the old records, whenever that topic was created.
func TestADeletedTopicDoesNotComeBackAfterAPowerCut(t *testing.T) {
	for seed := range uint64(60) {
		rnd := rand.New(rand.NewPCG(seed, 1))
		fs := vfs.NewCrash()
		process := vfs.NewProcess(fs)
		b, conn := openBroker(t, process, nil)
		a := &admin{t: t, broker: b, conn: conn}
		a.create("orders", 1)
		require.Zero(t, a.produce("orders", "old").ErrorCode)
		old := b.replicas.Topic("orders").Partition(0).Log
		if seed%2 == 0 {
			require.NoError(t, old.Flush(time.Now()))
		}
		a.delete("orders")
		before := seed%3 == 0
		if before {
			a.create("orders", 1)
		}
		_ = conn.Close()
		process.Kill(func() {})
		_ = b.Close()

		l := network.NewMemoryListener("broker:9092")
		opts := optionsOf(t, fs.Crash(rnd), l, nil)
		opts.NewUUID = func() wire.UUID {
			return wire.UUID{1: byte(seed), 2: byte(rnd.Uint32()), 3: byte(rnd.Uint32()), 4: byte(rnd.Uint32())}
		}
		b, err := Open(t.Context(), alone(opts))
		require.NoError(t, err, "seed %d", seed)
		conn, err = l.Dial(t.Context())
		require.NoError(t, err)
		a = &admin{t: t, broker: b, conn: conn}
		if !before {
			require.Empty(t, slices.Collect(b.storage.Logs()), "seed %d", seed)
			a.create("orders", 1)
		}
		p := a.produce("orders", "new")
		require.Equal(t, errcode.None, errcode.Code(p.ErrorCode), "seed %d", seed)
		require.Zero(t, p.BaseOffset, "seed %d", seed)
		log := b.replicas.Topic("orders").Partition(0).Log
		require.Equal(t, b.Image().Topic("orders").ID, log.TopicID(), "seed %d", seed)
		require.NoError(t, conn.Close())
		require.NoError(t, b.Close())
	}
}
