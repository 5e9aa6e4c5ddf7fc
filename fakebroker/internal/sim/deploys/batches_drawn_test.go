//go:build explore

package deploys

import (
	"io"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker/internal/sim/known"
	"github.com/ottla-kafka/ottla/producer"
)

func TestEachCodecMeetsSingleRecordsKillsSetAsideAndABudget(t *testing.T) {
	met := map[producer.Codec]bool{}
	for seed := range uint64(1000) {
		for _, r := range drawAll(seed).Releases {
			if r.Input.PerBatch == 1 && r.Backlog > 0 && r.runs() && r.Aside > 0 && r.Budget > 0 {
				met[r.Input.Codec] = true
			}
		}
	}
	require.Len(t, met, len(codecs))
}

func TestTheSeedOfAKnownFailureHasNoBatches(t *testing.T) {
	for _, f := range known.Of(known.Deploys) {
		drawn := func(r release) bool { return r.Input != batching{} }
		require.False(t, slices.ContainsFunc(drawAll(uint64(f.Seed)).Releases, drawn), "seed %d", f.Seed)
	}
}

func TestABacklogIsLargeAndHasManyBatches(t *testing.T) {
	const records = 24
	for _, codec := range codecs {
		for _, perBatch := range []int{1, 3} {
			batches := batchesOfBacklog(t, batching{codec, perBatch}, records)
			require.Len(t, batches, records/perBatch, codec)
			stored := 0
			for _, b := range batches {
				require.EqualValues(t, codec, b.Compression)
				stored += b.Bytes
			}
			require.Greater(t, stored, backlogBytes/3, codec)
		}
	}
}

// batchesOfBacklog writes a backlog, and returns the batches that a consumer finds in one partition.
func batchesOfBacklog(t *testing.T, input batching, records int) (batches []client.BatchEvent) {
	w := &world{partitions: map[string]int32{}}
	synctest.Test(t, func(t *testing.T) {
		w.begin(t)
		defer w.cancel()
		w.startCluster()
		before := int64(len(w.records)) / int64(len(allTopics)) / int64(w.partitionsOf("orders"))
		w.input = input
		w.writeEach(records, backlogBytes/records, "orders")

		cl := w.newClient("reader", client.OnBatch(func(e client.BatchEvent) {
			w.locked(func() { batches = append(batches, e) })
		}))
		defer cl.Close()
		c, err := consumer.New(cl, consumer.Assign("orders", 0), consumer.From(consumer.AtOffset(before)), consumer.UntilEnd())
		require.NoError(t, err)
		defer c.Close()
		for err == nil {
			_, err = c.Poll(t.Context(), records)
		}
		require.ErrorIs(t, err, io.EOF)
	})
	return batches
}
