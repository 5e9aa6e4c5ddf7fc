package consumer_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// The sample of this file has the offsets of a group whose only member has closed before it could look up two starts.
// orders-0 is pending beside a partition with an offset. refunds-0 is pending, and the only partition of its topic.

const pendingSampleFile = "pending-start.json"

type pendingSample struct {
	Subscribed time.Time // by the clock of the test, so that the reader need not parse the metadata
	Offsets    []sampleOffset
}

type sampleOffset struct {
	Topic     string
	Partition int32
	Offset    int64
	Metadata  string `json:",omitempty"`
}

func writePendingSample(t *testing.T) []byte {
	var s pendingSample
	withFleet(t, 2, func(t *testing.T, fl *fleet) {
		fl.writeTo("orders", 1, 1)
		fl.k.Inject(fault.ListOffsets().Partition(0).Error(errcode.LeaderNotAvailable))
		time.Sleep(1234 * time.Millisecond) // no whole second, so that a reader needs the milliseconds

		s.Subscribed = time.Now().UTC().Truncate(time.Millisecond)
		c, _ := fl.fresh("consumer", quiet, only("orders", "refunds"))
		require.NoError(t, c.Close())

		// A list of all offsets would leave out those that are -1.
		partitions := []consumer.TopicPartition{tp("orders", 0), tp("orders", 1), tp("refunds", 0)}
		offsets, err := fl.admin().ListGroupOffsetsNow(t.Context(), "g", partitions...)
		require.NoError(t, err)
		for _, o := range offsets {
			s.Offsets = append(s.Offsets, sampleOffset{o.Topic, o.Partition, o.Offset, o.Metadata})
		}
	}, fakebroker.Topic("refunds", 1))

	text, err := json.MarshalIndent(s, "", "\t")
	require.NoError(t, err)
	return append(text, '\n')
}

// .ci/compat baseline runs this test.
func TestWriteReleasedPendingStarts(t *testing.T) {
	sample := writePendingSample(t)
	continuePendingSample(t, sample)
	if to := os.Getenv("OTTLA_WRITE_RELEASED"); to != "" {
		require.NoError(t, os.MkdirAll(filepath.Join(to, "samples"), 0o755))
		require.NoError(t, os.WriteFile(filepath.Join(to, "samples", pendingSampleFile), sample, 0o644))
	}
}

func TestReleasedPendingStartsContinue(t *testing.T) {
	files, err := filepath.Glob("../fakebroker/testdata/released/*/" + pendingSampleFile)
	require.NoError(t, err)
	require.NotEmpty(t, files)
	for _, file := range files {
		t.Run(filepath.Base(filepath.Dir(file)), func(t *testing.T) {
			text, err := os.ReadFile(file)
			require.NoError(t, err)
			continuePendingSample(t, text)
		})
	}
}

func continuePendingSample(t *testing.T, text []byte) {
	var s pendingSample
	require.NoError(t, json.Unmarshal(text, &s))
	pending := fmt.Sprint("start pending since ", s.Subscribed.UnixMilli())
	require.ElementsMatch(t, []sampleOffset{{"orders", 0, -1, pending}, {"orders", 1, 1, ""},
		{"refunds", 0, -1, pending}}, s.Offsets, "the sample lacks the format that it is there for")

	withFleet(t, 2, func(t *testing.T, fl *fleet) {
		time.Sleep(time.Until(s.Subscribed) + time.Second)
		fl.loadOffsets(s.Offsets)
		want := map[consumer.TopicPartition][]string{
			tp("orders", 0):  {"after"},
			tp("orders", 1):  {"after"},
			tp("refunds", 0): {"after"},
			// The pending start shows that the group has known this topic. So a further partition was added later.
			tp("refunds", 1): {"before", "after"},
		}
		for partition := range want {
			fl.writeAround(partition, s.Subscribed)
		}

		c := fl.member(only("orders", "refunds"), consumer.From(consumer.Latest))
		got := map[consumer.TopicPartition][]string{}
		for r, err := range c.Records(within(t, 5*time.Second)) {
			if err == nil {
				partition := tp(r.Topic, r.Partition)
				got[partition] = append(got[partition], string(r.Value))
			}
		}
		require.Equal(t, want, got)
	}, fakebroker.Topic("refunds", 2))
}

// loadOffsets commits the offsets of a sample for the group "g".
func (fl *fleet) loadOffsets(stored []sampleOffset) {
	offsets := map[admin.TopicPartition]admin.NewOffset{}
	for _, o := range stored {
		offsets[tp(o.Topic, o.Partition)] = admin.NewOffset{Offset: o.Offset, Metadata: o.Metadata}
	}
	_, err := fl.admin().AlterGroupOffsets(fl.t.Context(), "g", offsets)
	require.NoError(fl.t, err)
}

// writeAround writes the records "before" and "after", whose timestamps are a millisecond away from a time.
func (fl *fleet) writeAround(to consumer.TopicPartition, at time.Time) {
	p, err := producer.New(fl.cl)
	require.NoError(fl.t, err)
	defer p.Close()
	for _, r := range []producer.Record{
		{Topic: to.Topic, Value: []byte("before"), Timestamp: at.Add(-time.Millisecond)},
		{Topic: to.Topic, Value: []byte("after"), Timestamp: at.Add(time.Millisecond)},
	} {
		_, err := p.Send(fl.t.Context(), r.To(to.Partition))
		require.NoError(fl.t, err)
	}
}
