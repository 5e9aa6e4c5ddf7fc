package machine

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/record"
)

const mib = 1 << 20

// between is a Window that moves a size into its bounds.
type between struct{ least, most int }

func (w between) Size(usual int) int { return min(max(usual, w.least), w.most) }

// ledByOne is a view in which broker 1 leads everything.
type ledByOne struct{}

func (ledByOne) Topic(string) (wire.UUID, errcode.Code, bool) {
	return wire.UUID{1}, errcode.None, true
}
func (ledByOne) Leader(TopicPartition) Leader { return Leader{Broker: 1, Epoch: 1} }
func (ledByOne) Broker(id int32) bool         { return id == 1 }

// sized is a Fetcher with the default sizes, whose partitions are at one broker.
type sized struct {
	*Fetcher
	t   *testing.T
	now time.Time
}

func newSized(t *testing.T, partitions int, w Window) *sized {
	cfg := Config{MaxBytes: 50 * mib, MaxPartitionBytes: mib, FitMaxBytes: true, FitPartitionBytes: true,
		APITimeout: time.Minute}
	s := &sized{New(cfg), t, time.UnixMilli(1)}
	s.step(TopologyChanged{ledByOne{}})
	for p := range partitions {
		s.step(Added{TopicPartition: TopicPartition{Topic: "t", Partition: int32(p)}, Start: AtOffset(0)})
	}
	s.step(Measured{Broker: 1, Window: w})
	return s
}

func (s *sized) step(ev Event) Effects { return s.Step(s.now, ev) }

func (s *sized) fetch() *Fetch {
	s.t.Helper()
	eff := s.step(Woke{})
	require.Len(s.t, eff.Fetches, 1)
	return eff.Fetches[0]
}

// respond gives the first partition of a fetch a batch of that size. The first few partitions have a backlog.
func (s *sized) respond(f *Fetch, size, withBacklog int) Drained {
	b := record.NewBuilder(nil)
	b.Append(1, nil, make([]byte, size), nil)
	ev := FetchReceived{Broker: 1, SessionID: 5}
	for _, p := range f.Parts {
		part := FetchedPart{TopicPartition: p.TopicPartition, LastStable: -1, Preferred: -1, Leader: Leader{Broker: -1}}
		if int(p.Partition) < withBacklog {
			part.HighWatermark = 1000
		}
		ev.Parts = append(ev.Parts, part)
	}
	first := &ev.Parts[0]
	first.Records, first.Next = b.Seal(record.NoProducer()), Position{f.Parts[0].Offset + 1, 1}
	s.step(ev)
	return Drained{TopicPartition: first.TopicPartition, Bytes: len(first.Records)}
}

func limitOf(f *Fetch, partition int32) int {
	for _, p := range f.Parts {
		if p.Partition == partition {
			return int(p.MaxBytes)
		}
	}
	return -1
}

func TestOneBusyPartitionAmongIdleOnesGrowsOnlyOnALongLink(t *testing.T) {
	for w, want := range map[between]int{{0, 1 << 30}: mib, {10 * mib, 1 << 30}: 10 * mib} {
		s := newSized(t, 100, w)
		s.step(s.respond(s.fetch(), 4*mib, 1))
		require.Equal(t, want, limitOf(s.fetch(), 0), "%v", w)
	}
}

func TestASeekTakesBackTheGrowth(t *testing.T) {
	s := newSized(t, 1, between{50 * mib, 1 << 30})
	s.step(s.respond(s.fetch(), 4*mib, 1))
	s.step(Sought{TopicPartition: TopicPartition{Topic: "t"}, To: AtOffset(7)})
	require.Equal(t, appetiteStep*mib, limitOf(s.fetch(), 0))
}

func TestAWindowThatWaversDoesNotResendThousandsOfPartitions(t *testing.T) {
	const partitions = 2000
	s := newSized(t, partitions, between{0, 60_000})
	for range 2 { // the first fetch is a full one, and the second knows the batch size
		s.step(s.respond(s.fetch(), 1, partitions))
	}
	s.step(Measured{Broker: 1, Window: between{0, 900_000}})
	require.Len(t, s.fetch().Parts, 1, "only the partition whose offset has changed")
}

func TestAResponseIsAbandonedOnlyIfTheNextFetchIsMuchSmaller(t *testing.T) {
	s := newSized(t, 1, between{0, 1 << 30})
	s.fetch()
	thin := between{0, 60_000}
	require.False(t, s.step(Measured{Broker: 1, Window: thin, Missing: 100_000}).Abandon, "it is almost there")
	require.True(t, s.step(Measured{Broker: 1, Window: thin, Missing: mib}).Abandon)
	require.Equal(t, Effects{Wake: true}, s.step(FetchFailed{Broker: 1, Err: errLost}), "that is no failure")
	require.EqualValues(t, 60_000, s.fetch().MaxBytes)
	require.False(t, s.step(Measured{Broker: 1, Window: thin, Missing: mib}).Abandon, "one large batch")
}

func TestFetchesDoNotGrowForLongAfterAThrottledOne(t *testing.T) {
	for reason, w := range map[string]between{"a long link": {50 * mib, 1 << 30}, "large batches": {0, 100 * mib}} {
		s := newSized(t, 2, w)
		for range 2 {
			s.step(s.respond(s.fetch(), 900_000, 2))
		}
		require.Greater(t, int(s.fetch().MaxBytes), 2*mib, reason)
		s.step(FetchReceived{Broker: 1, SessionID: 5, Throttled: true})
		for range 3 {
			f := s.fetch()
			require.LessOrEqual(t, int(f.MaxBytes), 2*mib, reason)
			s.step(s.respond(f, 900_000, 2))
			s.now = s.now.Add(quotaMemory / 3)
		}
		require.Greater(t, int(s.fetch().MaxBytes), 2*mib, reason)
	}
}
