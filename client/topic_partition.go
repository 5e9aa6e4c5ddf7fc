package client

import (
	"cmp"
	"strconv"
)

// TopicPartition names one partition of one topic. It is comparable, so it can be a map key.
type TopicPartition struct {
	Topic     string
	Partition int32
}

// String returns the partition as Kafka prints it, such as "orders-0".
func (tp TopicPartition) String() string {
	return tp.Topic + "-" + strconv.Itoa(int(tp.Partition))
}

// Compare orders partitions by topic, then by number. Use it with slices.SortFunc.
func (tp TopicPartition) Compare(other TopicPartition) int {
	return cmp.Or(cmp.Compare(tp.Topic, other.Topic), cmp.Compare(tp.Partition, other.Partition))
}
