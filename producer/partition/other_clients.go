package partition

import (
	"hash/crc32"
	"hash/fnv"
)

// Sarama is the default partitioner of sarama, and kafka.Hash of kafka-go. Use it for a topic that one of them has
// written, so that each key stays on its partition. It takes the FNV-1a hash of the key. A record with a nil key is
// Sticky. An empty key is hashed.
var Sarama Partitioner = Func(func(t *Topic, key, _ []byte) int32 {
	if key == nil {
		return Sticky
	}
	h := fnv.New32a()
	h.Write(key)
	n := int32(h.Sum32()) % t.Partitions
	return max(n, -n)
})

// Librdkafka is the default partitioner of librdkafka (consistent_random), and so of confluent-kafka-go and kcat. It is
// also kafka.CRC32Balancer of kafka-go. It takes the CRC-32 of the key. A record with a nil or empty key is Sticky.
var Librdkafka Partitioner = Func(func(t *Topic, key, _ []byte) int32 {
	if len(key) == 0 {
		return Sticky
	}
	return int32(crc32.ChecksumIEEE(key) % uint32(t.Partitions))
})
