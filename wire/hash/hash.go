package hash

import (
	"encoding/binary"
	"hash/crc32"
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// CRC32C returns the CRC-32 with Castagnoli's polynomial. It uses the hardware's instruction if there is one.
func CRC32C(b []byte) uint32 { return crc32.Checksum(b, castagnoli) }

// Murmur2 returns the 32-bit MurmurHash2 with the seed that Kafka's clients use for records with a key.
func Murmur2(b []byte) uint32 {
	const (
		seed = 0x9747b28c
		m    = 0x5bd1e995
	)
	h := uint32(seed) ^ uint32(len(b))
	for len(b) >= 4 {
		k := binary.LittleEndian.Uint32(b)
		k *= m
		k ^= k >> 24
		h = h*m ^ k*m
		b = b[4:]
	}
	switch len(b) {
	case 3:
		h ^= uint32(b[2]) << 16
		fallthrough
	case 2:
		h ^= uint32(b[1]) << 8
		fallthrough
	case 1:
		h ^= uint32(b[0])
		h *= m
	}
	h ^= h >> 13
	h *= m
	return h ^ h>>15
}

// ToPositive clears the sign bit. Kafka does so before it takes the remainder (Utils.toPositive). It is not the absolute value.
func ToPositive(h uint32) int32 { return int32(h & 0x7fffffff) }

// Partition returns the partition that Kafka's default partitioner chooses for a key in a topic of n partitions. n must be
// positive.
func Partition(key []byte, n int32) int32 { return ToPositive(Murmur2(key)) % n }
