package interop

import (
	"math/rand/v2"
	"testing"

	"github.com/IBM/sarama"
	kafkago "github.com/segmentio/kafka-go"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/producer/partition"
)

func saramaChooses(key []byte, partitions int32) int32 {
	m := &sarama.ProducerMessage{}
	if key != nil {
		m.Key = sarama.ByteEncoder(key)
	}
	p, _ := sarama.NewConfig().Producer.Partitioner("orders").Partition(m, partitions)
	return p
}

func kafkaGoChooses(b kafkago.Balancer) func([]byte, int32) int32 {
	return func(key []byte, partitions int32) int32 {
		all := make([]int, partitions)
		for i := range all {
			all[i] = i
		}
		return int32(b.Balance(kafkago.Message{Key: key}, all...))
	}
}

// The tests of package partition have a recording of confluent-kafka-go, which needs a C compiler.
func TestPartitionersOfOtherClients(t *testing.T) {
	for name, c := range map[string]struct {
		ours   partition.Partitioner
		theirs func(key []byte, partitions int32) int32
	}{
		"sarama":              {partition.Sarama, saramaChooses},
		"kafka.Hash":          {partition.Sarama, kafkaGoChooses(&kafkago.Hash{})},
		"kafka.CRC32Balancer": {partition.Librdkafka, kafkaGoChooses(kafkago.CRC32Balancer{})},
	} {
		source := rand.NewChaCha8([32]byte{})
		random := rand.New(source)
		for range 10_000 {
			key, n := make([]byte, 1+random.IntN(40)), 1+random.Int32N(100)
			_, _ = source.Read(key)
			require.Equal(t, c.theirs(key, n), c.ours.Partition(&partition.Topic{Partitions: n}, key, nil), "%s: %x", name, key)
		}

		for _, key := range [][]byte{nil, {}} {
			want := c.theirs(key, 100)
			for range 20 {
				if c.theirs(key, 100) != want {
					want = partition.Sticky
				}
			}
			require.Equal(t, want, c.ours.Partition(&partition.Topic{Partitions: 100}, key, nil), "%s: %#v", name, key)
		}
	}
}
