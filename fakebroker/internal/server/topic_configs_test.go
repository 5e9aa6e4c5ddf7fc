package server

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/fakebroker/internal/network"
	"github.com/ottla-kafka/ottla/fakebroker/internal/storage"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire/compress"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/record"
)

// shop is a broker with one topic, "orders", whose configs a test is about.
type shop struct {
	*admin
	fs  *vfs.MemFS
	log *storage.Log
}

// openShop opens a broker whose chores are done each second, so that their effects come soon.
func openShop(t *testing.T, topic string, properties map[string]string) *shop {
	s := &shop{fs: vfs.NewCrash()}
	all := map[string]string{"log.retention.check.interval.ms": "1000", "log.cleaner.backoff.ms": "1000"}
	for name, value := range properties {
		all[name] = value
	}
	l := network.NewMemoryListener("broker:9092")
	o := optionsOf(t, s.fs, l, all)
	o.Random = func(n int64) int64 { return n - 1 } // all of segment.jitter.ms
	b, err := Open(t.Context(), alone(o))
	require.NoError(t, err)
	conn, err := l.Dial(t.Context())
	require.NoError(t, err)
	t.Cleanup(func() {
		require.NoError(t, conn.Close())
		require.NoError(t, b.Close())
	})
	s.admin = &admin{t: t, broker: b, conn: conn}
	var configs []message.CreatableTopicConfig
	for _, pair := range strings.Fields(topic) {
		name, value, _ := strings.Cut(pair, "=")
		configs = append(configs, message.CreatableTopicConfig{Name: name, Value: &value})
	}
	s.create("orders", 1, configs...)
	s.log, _ = b.Log("orders", 0)
	return s
}

// sent is a record that a test produces.
type sent struct {
	key, value string // no key: null; no value: a tombstone
	ago        time.Duration
	codec      compress.Codec
}

func (s *shop) produce(r sent) message.PartitionProduceResponse {
	s.t.Helper()
	b := record.NewBuilder(nil)
	var key, value []byte
	if r.key != "" {
		key = []byte(r.key)
	}
	if r.value != "" {
		value = []byte(r.value)
	}
	b.Append(time.Now().Add(-r.ago).UnixMilli(), key, value, nil)
	batch := b.Seal(record.NoProducer())
	if r.codec != compress.None {
		c, err := compress.NewCompressor(r.codec, compress.DefaultLevel)
		require.NoError(s.t, err)
		b := record.NewBuilder(nil)
		b.Append(time.Now().UnixMilli(), key, value, nil)
		batch = b.SealCompressed(nil, record.NoProducer(), c)
	}
	req := message.NewProduceRequest()
	req.Acks, req.TimeoutMs = -1, 1000
	req.TopicData = []message.TopicProduceData{{Name: "orders", PartitionData: []message.PartitionProduceData{{Records: batch}}}}
	resp := send[*message.ProduceResponse](s.admin, 9, req)
	return resp.Responses[0].PartitionResponses[0]
}

// write produces values that have to be taken.
func (s *shop) write(values ...string) {
	s.t.Helper()
	for _, v := range values {
		require.Equal(s.t, errcode.None, errcode.Code(s.produce(sent{key: "k", value: v}).ErrorCode))
	}
}

// stored returns the bytes of all batches.
func (s *shop) stored() (all []byte) {
	for at := s.log.LogStartOffset(); at < s.log.LogEndOffset(); {
		d, err := s.log.Read(at, 1<<30, storage.BoundLogEnd, true)
		require.NoError(s.t, err)
		all, err = d.AppendBatches(all)
		require.NoError(s.t, err)
		at = d.NextOffset
	}
	return all
}

// offsets returns those of all records.
func (s *shop) offsets() (all []int64) {
	for b := s.stored(); len(b) > 0; {
		batch, rest, err := record.Next(b)
		require.NoError(s.t, err)
		b = rest
		it, err := record.Open(batch, record.ReadOptions{Decompressor: compress.NewDecompressor()})
		require.NoError(s.t, err)
		for r := range it.All() {
			all = append(all, r.Offset)
		}
	}
	return all
}

// files counts the topic's files with an ending.
func (s *shop) files(ending string) (n int) {
	infos, err := s.fs.List("/data/orders-0")
	require.NoError(s.t, err)
	for _, info := range infos {
		if strings.HasSuffix(info.Name, ending) {
			n++
		}
	}
	return n
}

// effects shows for each topic config that it does something: with the first configs this is what happens, and with the default it
// does not.
var effects = map[string]struct {
	configs string
	script  func(s *shop) (happened bool)
}{
	"segment.bytes": {"segment.bytes=1048576", func(s *shop) bool {
		s.write(strings.Repeat("a", 700<<10), strings.Repeat("b", 700<<10))
		return len(s.log.Segments()) == 2
	}},
	"internal.segment.bytes": {"internal.segment.bytes=100", func(s *shop) bool { s.write("a", "b"); return len(s.log.Segments()) == 2 }},
	"segment.ms": {"segment.ms=5000", func(s *shop) bool {
		s.write("a")
		time.Sleep(6 * time.Second)
		s.write("b")
		return len(s.log.Segments()) == 2
	}},
	"segment.jitter.ms": {"segment.jitter.ms=604799000", func(s *shop) bool { // of segment.ms, which is a week
		s.write("a")
		time.Sleep(6 * time.Second)
		s.write("b")
		return len(s.log.Segments()) == 2
	}},
	"segment.index.bytes": {"segment.index.bytes=24 index.interval.bytes=0", func(s *shop) bool { s.write("a", "b", "c", "d"); return len(s.log.Segments()) > 1 }},
	"index.interval.bytes": {"index.interval.bytes=0", func(s *shop) bool {
		s.write("a", "b", "c")
		require.NoError(s.t, s.log.Flush(time.Now()))
		info, err := s.fs.Stat("/data/orders-0/00000000000000000000.index")
		require.NoError(s.t, err)
		return info.Size == 16 // none for the first batch
	}},
	"preallocate": {"preallocate=true segment.bytes=1048576", func(s *shop) bool {
		s.write("a")
		info, err := s.fs.Stat("/data/orders-0/00000000000000000000.log")
		require.NoError(s.t, err)
		return info.Size == 1<<20 && len(s.offsets()) == 1
	}},
	"flush.messages": {"flush.messages=2", func(s *shop) bool { s.write("a", "b"); return s.log.RecoveryPoint() == 2 }},
	"flush.ms":       {"flush.ms=5000", func(s *shop) bool { s.write("a"); time.Sleep(10 * time.Second); return s.log.RecoveryPoint() == 1 }},
	"retention.ms":   {"retention.ms=5000", func(s *shop) bool { s.write("a"); time.Sleep(10 * time.Second); return s.log.LogStartOffset() == 1 }},
	"retention.bytes": {"internal.segment.bytes=100 retention.bytes=150", func(s *shop) bool {
		s.write("a", "b", "c", "d")
		time.Sleep(2 * time.Second)
		return s.log.LogStartOffset() > 0
	}},
	"file.delete.delay.ms": {"file.delete.delay.ms=10000 retention.ms=1000", func(s *shop) bool {
		s.write("a")
		time.Sleep(5 * time.Second)
		if s.files(".deleted") == 0 {
			return false
		}
		time.Sleep(10 * time.Second)
		return s.files(".deleted") == 0
	}},
	"cleanup.policy": {"cleanup.policy=compact", func(s *shop) bool {
		return errcode.Code(s.produce(sent{value: "no key"}).ErrorCode) == errcode.InvalidRecord
	}},
	"min.cleanable.dirty.ratio": {"cleanup.policy=compact internal.segment.bytes=100 min.cleanable.dirty.ratio=1", func(s *shop) bool { return !compacts(s) }},
	"min.compaction.lag.ms": {"cleanup.policy=compact internal.segment.bytes=100 min.compaction.lag.ms=30000", func(s *shop) bool {
		return !compacts(s) && laterCompacts(s)
	}},
	"max.compaction.lag.ms": {"cleanup.policy=compact internal.segment.bytes=100 min.cleanable.dirty.ratio=1 max.compaction.lag.ms=30000", func(s *shop) bool {
		return !compacts(s) && laterCompacts(s)
	}},
	"delete.retention.ms": {"cleanup.policy=compact internal.segment.bytes=100 min.cleanable.dirty.ratio=0 delete.retention.ms=1000", func(s *shop) bool {
		s.write("a")
		require.Zero(s.t, s.produce(sent{key: "k"}).ErrorCode)
		for range 4 { // a pass needs something new
			require.Zero(s.t, s.produce(sent{key: "other", value: "b"}).ErrorCode)
			time.Sleep(3 * time.Second)
		}
		return s.offsets()[0] > 1 // the tombstone at 1 is gone, too
	}},
	"max.message.bytes": {"max.message.bytes=200", func(s *shop) bool {
		return errcode.Code(s.produce(sent{key: "k", value: strings.Repeat("a", 300)}).ErrorCode) == errcode.MessageTooLarge
	}},
	"max.decompressed.message.bytes": {"max.decompressed.message.bytes=200", func(s *shop) bool {
		return s.produce(sent{key: "k", value: strings.Repeat("a", 300), codec: compress.Gzip}).ErrorCode != 0
	}},
	"message.timestamp.type": {"message.timestamp.type=LogAppendTime", func(s *shop) bool {
		return s.produce(sent{key: "k", value: "a", ago: time.Hour}).LogAppendTimeMs == time.Now().UnixMilli()
	}},
	"message.timestamp.before.max.ms": {"message.timestamp.before.max.ms=1000", func(s *shop) bool {
		return errcode.Code(s.produce(sent{key: "k", value: "a", ago: 2 * time.Second}).ErrorCode) == errcode.InvalidTimestamp
	}},
	"message.timestamp.after.max.ms": {"message.timestamp.after.max.ms=1000", func(s *shop) bool {
		return errcode.Code(s.produce(sent{key: "k", value: "a", ago: -2 * time.Second}).ErrorCode) == errcode.InvalidTimestamp
	}},
	"compression.type": {"compression.type=zstd", func(s *shop) bool {
		s.write("a")
		h, err := record.ParseHeader(s.stored())
		require.NoError(s.t, err)
		return h.Codec() == compress.Zstd
	}},
	"compression.gzip.level": {"compression.type=gzip compression.gzip.level=1", func(s *shop) bool { return s.compressedTo() > 43_000 }},
	// As in Apache Kafka the default, 9, is the fast codec, and every other level the thorough one.
	"compression.lz4.level":  {"compression.type=lz4 compression.lz4.level=1", func(s *shop) bool { return s.compressedTo() < 60_000 }},
	"compression.zstd.level": {"compression.type=zstd compression.zstd.level=1", func(s *shop) bool { return s.compressedTo() > 43_000 }},
}

// compacts writes one key repeatedly, and reports whether the closed segments soon hold only its newest value.
func compacts(s *shop) bool {
	s.write("a", "b", "c", "d")
	time.Sleep(5 * time.Second)
	return len(s.offsets()) == 2
}

func laterCompacts(s *shop) bool {
	time.Sleep(time.Minute)
	return len(s.offsets()) == 2
}

// compressedTo returns the size of a text that is worth an effort.
func (s *shop) compressedTo() int {
	var text strings.Builder
	rnd := rand.New(rand.NewPCG(1, 1))
	for range 20_000 {
		fmt.Fprint(&text, "word", rnd.IntN(1+rnd.IntN(3000)), " ")
	}
	s.write(text.String())
	return len(s.stored())
}

// shownInHarness are the configs that need several brokers or a share group. Package harness shows their effects.
var shownInHarness = map[string]bool{"leader.replication.throttled.replicas": true, "follower.replication.throttled.replicas": true,
	"min.insync.replicas": true, "unclean.leader.election.enable": true, "errors.deadletterqueue.group.enable": true}

func TestEachTopicConfigHasItsEffect(t *testing.T) {
	for _, k := range config.TopicKeys().Keys() {
		if shownInHarness[k.Name] {
			require.Empty(t, k.WithoutEffect(), k.Name)
			continue
		}
		e, ok := effects[k.Name]
		why := k.WithoutEffect()
		require.True(t, ok != (why != ""), "%s needs either a story here or a word in config/effect.go", k.Name)
		if !ok {
			continue
		}
		t.Run(k.Name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				require.True(t, e.script(openShop(t, e.configs, nil)), "with %s", e.configs)
			})
			synctest.Test(t, func(t *testing.T) {
				var others []string
				for _, pair := range strings.Fields(e.configs) {
					if !strings.HasPrefix(pair, k.Name+"=") {
						others = append(others, pair)
					}
				}
				require.False(t, e.script(openShop(t, strings.Join(others, " "), nil)), "without %s", k.Name)
			})
		})
	}
}

func TestMaxCompactionLagRollsOnlyACompactedLog(t *testing.T) {
	for configs, want := range map[string]struct {
		segments int
		offsets  []int64
	}{
		"cleanup.policy=compact max.compaction.lag.ms=5000":                  {2, []int64{1, 2}},
		"cleanup.policy=compact,delete max.compaction.lag.ms=5000":           {2, []int64{1, 2}},
		"cleanup.policy=compact max.compaction.lag.ms=60000 segment.ms=5000": {2, []int64{1, 2}},
		"cleanup.policy=compact max.compaction.lag.ms=60000":                 {1, []int64{0, 1, 2}},
		"cleanup.policy=delete max.compaction.lag.ms=5000":                   {1, []int64{0, 1, 2}},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := openShop(t, configs, nil)
			s.write("old", "new")
			time.Sleep(10 * time.Second)
			require.Len(t, s.log.Segments(), 1, "only an append rolls a segment")

			require.Zero(t, s.produce(sent{key: "other", value: "a"}).ErrorCode)
			time.Sleep(5 * time.Second)
			require.Len(t, s.log.Segments(), want.segments, configs)
			require.Equal(t, want.offsets, s.offsets(), configs)
		})
	}
}

func TestAnOverdueSegmentCountsAlsoAfterOneThatIsTooYoung(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := openShop(t, "cleanup.policy=compact internal.segment.bytes=100 min.cleanable.dirty.ratio=1 "+
			"min.compaction.lag.ms=30000 max.compaction.lag.ms=600000", nil)
		for _, ago := range []time.Duration{time.Minute, time.Minute, 0, time.Hour, 0} { // a segment each
			require.Zero(t, s.produce(sent{key: "k", value: "a", ago: ago}).ErrorCode)
		}
		time.Sleep(5 * time.Second)
		require.Equal(t, []int64{1, 2, 3, 4}, s.offsets())
	})
}

func TestCleanerConfigsReachStorage(t *testing.T) {
	a := startAdmin(t, nil)
	require.Equal(t, storage.DefaultCleanerConfig(), a.broker.storage.CleanerConfig())
	require.Zero(t, startAdmin(t, map[string]string{"log.cleaner.enable": "false"}).broker.storage.CleanerConfig().Threads)

	a.create("orders", 1)
	topic := a.orders(0).Log.Config()
	topic.CompressionLevel = compress.DefaultLevel // there is no codec
	require.Equal(t, storage.DefaultLogConfig(), topic)
}
