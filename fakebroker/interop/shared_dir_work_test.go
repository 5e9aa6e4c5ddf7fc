package interop

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/wire/compress"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/record"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// begin makes the topics.
func (c *sharedDir) begin(g *txnTalk) {
	segments := []string{"segment.ms", "60000", "index.interval.bytes", "1", "file.delete.delay.ms", "100"}
	g.topic("plain", 2, "segment.bytes", "1048576", "index.interval.bytes", "1")
	g.topic("stamped", 1, "message.timestamp.type", "LogAppendTime", "segment.ms", "1")
	g.topic("compacted", 1, slices.Concat(segments, []string{"cleanup.policy", "compact", "min.cleanable.dirty.ratio", "1", "delete.retention.ms", "0"})...)
	g.topic("cut", 1, segments...)
	g.topic("paid", 1, segments...)
	c.writer = newSequencer(g)
	c.member, c.generation = g.joined("crown-classic", "range")
	joined := g.quiet(1, consuming("crown-consumer", "crown-member", 0, "plain")).(*message.ConsumerGroupHeartbeatResponse)
	require.Zero(c.t, joined.ErrorCode)
	c.epoch = joined.MemberEpoch
}

// goOn does what was begun under the last broker.
func (c *sharedDir) goOn(g *txnTalk) {
	for _, p := range []*txnProducer{c.open, c.doomed} {
		p.g = g
		require.Equal(c.t, errcode.None, p.writes(11, "paid", 0, 2))
		p.ends(5, p == c.open)
	}
	c.writer.repeat(g)
	require.Zero(c.t, g.quiet(4, beat("crown-classic", c.member, c.generation)).(*message.HeartbeatResponse).ErrorCode, "its member is known")
	require.Zero(c.t, g.quiet(1, consuming("crown-consumer", "crown-member", c.epoch)).(*message.ConsumerGroupHeartbeatResponse).ErrorCode, "its member is known")
}

// commits has members and strangers commit offsets, and takes one of the last turn back.
func (c *sharedDir) commits(g *txnTalk) {
	at := int64(c.turns + 1)
	for _, req := range []*message.OffsetCommitRequest{
		g.committing(9, "crown-classic", c.member, c.generation, "plain", at, at+1),
		g.committing(9, "crown-consumer", "crown-member", c.epoch, "plain", at, at+1),
		g.committing(9, "crown-plain", "", -1, "cut", at),
		g.committing(9, fmt.Sprint("crown-plain-", c.turns), "", -1, "plain", at, at+1),
	} {
		req.Topics[0].Partitions[0].CommittedLeaderEpoch = 0
		for _, p := range g.quiet(9, req).(*message.OffsetCommitResponse).Topics[0].Partitions {
			require.Zero(c.t, p.ErrorCode, req.GroupId)
		}
	}
	if c.turns > 0 {
		gone := g.quiet(0, deleting(fmt.Sprint("crown-plain-", c.turns-1), "plain", 1)).(*message.OffsetDeleteResponse)
		require.Zero(c.t, gone.Topics[0].Partitions[0].ErrorCode)
	}
}

// manages changes topics and configs.
func (c *sharedDir) manages(g *txnTalk, a *admin.Admin) {
	if c.turns > 0 {
		g.drop(fmt.Sprint("of-turn-", c.turns-1))
		g.drop("again")
		_, err := a.CreatePartitions(c.t.Context(), admin.MorePartitions{Topic: "grows", Total: c.turns + 1})
		require.NoError(c.t, err)
	} else {
		g.create("grows", 1)
	}
	g.create(fmt.Sprint("of-turn-", c.turns), 2, "retention.ms", "-1")
	g.create("again", 1, "max.message.bytes", fmt.Sprint(1_000_000+c.turns))
	for _, change := range []admin.ConfigChange{
		{Resource: admin.TopicConfigs("plain"), Name: "retention.bytes", Value: fmt.Sprint(1_000_000_000 + c.turns)},
		{Resource: admin.AllBrokersConfigs(), Name: "message.max.bytes", Value: fmt.Sprint(2_000_000 + c.turns)},
		{Resource: admin.BrokerConfigs(1), Name: "log.segment.bytes", Value: fmt.Sprint(200_000_000 + c.turns)},
		{Resource: admin.Resource{Type: admin.GroupResource, Name: "crown-consumer"}, Name: "consumer.heartbeat.interval.ms", Value: fmt.Sprint(600 + c.turns)},
	} {
		_, err := a.AlterConfigs(c.t.Context(), change)
		require.NoError(c.t, err)
	}
}

// work is what each broker does.
func (c *sharedDir) work(g *txnTalk, p *process) {
	at := epoch + int64(c.turns)*600_000      // each turn has ten minutes
	for i := range wiretest.Amount(c.t, 10) { // batches for each partition
		codec := codecs[i%len(codecs)]
		for _, topic := range []string{"plain", "stamped", "compacted", "cut"} {
			partition := int32(0)
			if topic == "plain" {
				partition = int32(i % 2)
			}
			c.writer.writes(g, topic, partition, codec, variedRecords(topic, c.turns, i, at+int64(i)*25_000))
		}
	}
	cl := newClient(c.t, p.addr)
	a := admin.New(cl)
	_, err := a.DeleteRecords(c.t.Context(), map[admin.TopicPartition]int64{{Topic: "cut"}: int64(c.turns)*20 + 11})
	require.NoError(c.t, err)
	eventually(c.t, "a kill does not bring back what was deleted", func() bool {
		text, _ := os.ReadFile(filepath.Join(c.data, "log-start-offset-checkpoint"))
		return strings.Contains(string(text), fmt.Sprintf("\ncut 0 %d\n", c.turns*20+11))
	})
	compactNow(c.t, cl, c.data, "compacted")
	c.commits(g)
	c.manages(g, a)
	id := func(kind string) string { return fmt.Sprintf("crown-%s-%d", kind, c.turns) }
	g.open(id("done"), "paid", 0, 2).ends(5, true)
	g.open(id("aborted"), "paid", 0, 2).ends(5, false)
	c.open, c.doomed = g.open(id("open"), "paid", 0, 2), g.open(id("doomed"), "paid", 0, 2)
}

// variedRecords are records with everything that a record can have.
func variedRecords(topic string, turn, i int, at int64) (b *record.Builder) {
	b = record.NewBuilder(nil)
	for j := range 3 {
		key, value := fmt.Appendf(nil, "key %d", (i+j)%7), fmt.Appendf(nil, "turn %d, batch %d, record %d %s", turn, i, j, strings.Repeat("x", 20*i))
		var headers []record.Header
		switch (i + j) % 5 {
		case 0:
			value = nil
		case 1:
			headers = []record.Header{{Key: "h", Value: []byte("1")}, {Key: "h"}, {Key: "", Value: []byte{}}}
		case 2:
			if topic != "compacted" {
				key = nil
			}
		case 3:
			value = []byte{}
		}
		if topic == "plain" && j == 2 && i%4 < 2 { // two of them fill a segment
			value = make([]byte, 600_000)
			rand.NewChaCha8([32]byte{byte(turn), byte(i)}).Read(value)
		}
		b.Append(at+int64(j), key, value, headers)
	}
	return b
}

// sequencer is an idempotent producer that outlives brokers.
type sequencer struct {
	stamp record.Stamp
	next  map[string]int32
	last  map[string]sent
}

type sent struct {
	topic     string
	partition int32
	batch     []byte
	offset    int64
}

func newSequencer(g *txnTalk) *sequencer {
	resp := g.quiet(4, initFor("", -1, -1)).(*message.InitProducerIdResponse)
	require.Zero(g.t, resp.ErrorCode)
	return &sequencer{record.Stamp{ProducerID: resp.ProducerId, ProducerEpoch: resp.ProducerEpoch}, map[string]int32{}, map[string]sent{}}
}

func (s *sequencer) writes(g *txnTalk, topic string, partition int32, codec compress.Codec, b *record.Builder) {
	at := fmt.Sprint(topic, "-", partition)
	stamp := s.stamp
	stamp.BaseSequence = s.next[at]
	s.next[at] += b.Count()
	one := sealed(g.t, b, stamp, codec)
	offset, code := g.sends(topic, partition, one)
	require.Equal(g.t, errcode.None, code)
	s.last[at] = sent{topic, partition, slices.Clone(one), offset}
}

// repeat sends the last batches again, which must be known, and one that leaves a gap, which must be refused.
func (s *sequencer) repeat(g *txnTalk) {
	for _, at := range slices.Sorted(maps.Keys(s.last)) {
		last := s.last[at]
		offset, code := g.sends(last.topic, last.partition, last.batch)
		require.Equal(g.t, errcode.None, code, at)
		require.Equal(g.t, last.offset, offset, "%s: the last batch is written again", at)
		stamp := s.stamp
		stamp.BaseSequence = s.next[at] + 1
		_, code = g.sends(last.topic, last.partition, variedRecords("compacted", 0, 0, epoch).Seal(stamp))
		require.Equal(g.t, errcode.OutOfOrderSequenceNumber, code, at)
	}
}

func (c *conversation) sends(topic string, partition int32, one []byte) (int64, errcode.Code) {
	c.t.Helper()
	p := c.quiet(11, c.produceRequest(11, topic, partition, -1, one)).(*message.ProduceResponse).Responses[0].PartitionResponses[0]
	return p.BaseOffset, errcode.Code(p.ErrorCode)
}
