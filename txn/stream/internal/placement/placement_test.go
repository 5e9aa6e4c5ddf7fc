package placement

import (
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/wire/hash"
)

var customers = func() (keys [][]byte) {
	for i := range 3000 {
		keys = append(keys, fmt.Append(nil, "customer-", i))
	}
	return keys
}()

// write sends each key once for each count of partitions. It returns the first keys of each partition.
func write(place partitioner, keys int, counts ...int32) (samples []Sample) {
	for p := range slices.Max(counts) {
		samples = append(samples, Sample{Partition: p})
	}
	written := make([]bool, len(samples)*keys) // by partition and key
	for _, count := range counts {
		for i, key := range customers[:keys] {
			p := int(place(key, count))
			if s := &samples[p]; len(s.Keys) < 100 && !written[p*keys+i] {
				s.Keys = append(s.Keys, string(key))
				written[p*keys+i] = true
			}
		}
	}
	return samples
}

func formerCount(samples []Sample) int32 {
	used := slices.DeleteFunc(slices.Clone(samples), func(s Sample) bool { return len(s.Keys) == 0 })
	return FormerCount(int32(len(samples)), used[:min(len(used), 4)], used[len(used)-1])
}

func unknownPartitioners() []partitioner {
	random := rand.New(rand.NewPCG(1, 2))
	return []partitioner{
		func([]byte, int32) int32 { return 0 },
		func(_ []byte, among int32) int32 { return random.Int32N(among) },
		func(key []byte, among int32) int32 { return int32(key[len(key)-1]) % among },
		func(key []byte, among int32) int32 { return hash.CoordinatorPartition(string(key), among) },
		func(key []byte, among int32) int32 { return int32(int64(hash.Murmur2(key)) * int64(among) >> 32) },
		// These two share their lowest bits with a known partitioner.
		func(key []byte, among int32) int32 { return int32(hash.Murmur2(key) % uint32(among)) },
		func(key []byte, among int32) int32 {
			h := fnv.New64a()
			h.Write(key)
			return int32(h.Sum64() % uint64(among))
		},
	}
}

func TestTheFormerCountIsFound(t *testing.T) {
	for i, place := range partitioners {
		for _, counts := range [][]int32{{1, 3}, {2, 4}, {3, 4}, {3, 6}, {6, 12}, {3, 6, 12}, {3, 4, 5}, {12, 50}} {
			for _, keys := range []int{100, 3000} {
				require.Equal(t, counts[0], formerCount(write(place, keys, counts...)), "%d: %v, %d keys", i, counts, keys)
			}
		}
	}
}

func TestATopicThatNeverGrewHasNoFormerCount(t *testing.T) {
	for i, place := range slices.Concat(partitioners, unknownPartitioners()) {
		for count := int32(1); count <= 32; count++ {
			for _, keys := range []int{1, 3, 10, 30, 100, 1000} {
				require.Zero(t, formerCount(write(place, keys, count, count)), "%d: %d partitions, %d keys", i, count, keys)
			}
		}
	}
}

func TestOnlyMultiplesAndKnownPartitionersFit(t *testing.T) {
	for _, place := range partitioners {
		samples := write(place, 100, 3, 6, 9)
		fit := Check(3, samples, samples[3:])
		require.Equal(t, Fit{Keys: fit.Keys, Sure: true}, fit)
		require.True(t, Check(3, samples, write(place, 100, 3, 4, 6)[3:]).Fails)
		require.False(t, Check(3, write(place, 5, 6), nil).Sure)
	}
	for i, place := range unknownPartitioners() {
		require.True(t, Check(3, write(place, 100, 3, 6), nil).Fails, i)
	}
}
