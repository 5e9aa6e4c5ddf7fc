package output

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer/internal/machine"
	"github.com/ottla-kafka/ottla/producer"
)

func randomRecord(r *rand.Rand) producer.Record {
	field := func() []byte { return [][]byte{nil, {}, fmt.Append(nil, r.Int())}[r.IntN(3)] }
	out := producer.Record{Topic: fmt.Sprint("topic-", r.IntN(3)), Key: field(), Value: field()}
	out.Timestamp = []time.Time{{}, time.UnixMilli(0), time.UnixMilli(r.Int64N(1 << 42))}[r.IntN(3)]
	for range r.IntN(3) {
		out.Headers = append(out.Headers, producer.Header{Key: string(field()), Value: field()})
	}
	if r.IntN(2) == 0 {
		return out.To(r.Int32N(3))
	}
	return out
}

func TestMergedOutputKeepsEachRecordWithItsOffset(t *testing.T) {
	const inputs, each = 1000, 2
	var p Partition
	var spare Output
	written := rand.New(rand.NewPCG(1, 1))
	for offset := range int64(inputs) {
		spare.Reset()
		for range each {
			r := randomRecord(written)
			spare.Add(&r)
			clear(r.Value)
		}
		spare.Next.Offset = offset + 1
		p.Append(&spare)
	}
	require.Less(t, len(p.ready), inputs/10)

	var reader Reader
	wanted, read := rand.New(rand.NewPCG(1, 1)), int64(0)
	for p.Ready() {
		require.Equal(t, read/each, p.Uncommitted(machine.Position{Offset: inputs}).Offset)
		taken, _ := p.Take(1)
		for _, o := range taken {
			require.LessOrEqual(t, len(o.data), mergedBytes)
			for reader.Open(o); reader.Next(); read++ {
				got := reader.Record
				got.Headers = append(producer.Headers(nil), got.Headers...)
				require.Equal(t, randomRecord(wanted), got)
				require.Contains(t, o.Topics, got.Topic)
			}
			require.Equal(t, read, o.Next.Offset*each)
		}
		p.Committed()
	}
	require.EqualValues(t, inputs*each, read)
	require.Zero(t, p.Use())
}
