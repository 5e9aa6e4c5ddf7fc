package partition_test

import (
	"encoding/hex"
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/producer/partition"
	"github.com/ottla-kafka/ottla/wire/testdata/newkafka"
)

// TestKeysGoWhereKafkaPutsThem compares with recorded results of Apache Kafka's own partitioner.
func TestKeysGoWhereKafkaPutsThem(t *testing.T) {
	newkafka.Hint(t)
	data, err := os.ReadFile("testdata/murmur2.tsv")
	require.NoError(t, err)
	var counts []int32
	lines := 0
	for line := range strings.Lines(string(data)) {
		f := strings.Split(strings.TrimRight(line, "\n"), "\t")
		if f[0] == "keyHex" {
			for _, p := range f[3:] {
				n, err := strconv.Atoi(p[1:])
				require.NoError(t, err)
				counts = append(counts, int32(n))
			}
			continue
		}
		key, err := hex.DecodeString(f[0])
		require.NoError(t, err)
		for i, n := range counts {
			got := partition.Default.Partition(&partition.Topic{Name: "t", Partitions: n}, key, nil)
			require.Equal(t, f[3+i], strconv.Itoa(int(got)), "key %s of %d partitions", f[0], n)
		}
		lines++
	}
	require.Greater(t, lines, 500)
}

func TestOnlyNullKeysAreSticky(t *testing.T) {
	topic := &partition.Topic{Name: "t", Partitions: 6}
	require.Equal(t, partition.Sticky, partition.Default.Partition(topic, nil, []byte("v")))
	require.NotEqual(t, partition.Sticky, partition.Default.Partition(topic, []byte{}, []byte("v")))
	require.Equal(t, partition.Sticky, partition.IgnoreKeys.Partition(topic, []byte("k"), nil))
}

func TestRoundRobinGoesRoundTheAvailable(t *testing.T) {
	r := partition.RoundRobin()
	topic := &partition.Topic{Name: "t", Partitions: 6, Available: []int32{1, 3, 5}}
	var got []int32
	for range 7 {
		got = append(got, r.Partition(topic, []byte("same key"), nil))
	}
	require.Equal(t, []int32{1, 3, 5, 1, 3, 5, 1}, got)
	require.Equal(t, int32(0), r.Partition(&partition.Topic{Name: "other", Partitions: 3}, nil, nil),
		"each topic counts for itself")
}

func TestRandomStaysInRange(t *testing.T) {
	topic := &partition.Topic{Name: "t", Partitions: 4, Available: []int32{0, 2}}
	seen := map[int32]int{}
	for range 200 {
		seen[partition.Random.Partition(topic, nil, nil)]++
	}
	require.Len(t, seen, 2)
	require.Positive(t, seen[0])
	require.Positive(t, seen[2])
}

// Module fakebroker/interop compares with sarama and kafka-go themselves.
func TestKeysGoWhereLibrdkafkaPutsThem(t *testing.T) {
	data, err := os.ReadFile("testdata/librdkafka.tsv")
	require.NoError(t, err)
	require.NotEmpty(t, data)
	for line := range strings.Lines(string(data)) {
		var key []byte
		var partitions, want int32
		_, err := fmt.Sscanf(line, "%x %d %d", &key, &partitions, &want)
		require.NoError(t, err)
		require.Equal(t, want, partition.Librdkafka.Partition(&partition.Topic{Partitions: partitions}, key, nil), line)
	}
	require.Equal(t, partition.Sticky, partition.Librdkafka.Partition(&partition.Topic{Partitions: 3}, []byte{}, nil))
}
