package storage

import (
	"encoding/hex"
	"fmt"
	"strconv"
	"strings"

	"github.com/ottla-kafka/ottla/wire"
)

// MetadataTopic is the topic of the KRaft log. Its directory is in a log dir, but the Manager leaves it to the quorum
// (see OpenLog).
const MetadataTopic = "__cluster_metadata"

// TopicPartition names one partition.
type TopicPartition struct {
	Topic     string
	Partition int32
}

// String returns topic-partition, which is also the name of the log's directory.
func (p TopicPartition) String() string {
	return p.Topic + "-" + strconv.Itoa(int(p.Partition))
}

func comparePartitions(a, b TopicPartition) int {
	if c := strings.Compare(a.Topic, b.Topic); c != 0 {
		return c
	}
	return int(a.Partition) - int(b.Partition)
}

// Suffixes of the directory of a log that is not in use.
const (
	deleteDirSuffix = "-delete" // waits to be removed
	futureDirSuffix = "-future" // being copied to this log dir
	strayDirSuffix  = "-stray"  // belongs to no known topic
)

// maxDirName is Kafka's limit for the length of a renamed directory's name.
const maxDirName = 255

// retiredDirName returns topic-partition.uniqueid with a suffix. It shortens a long topic name, which no longer
// matters.
func retiredDirName(p TopicPartition, unique wire.UUID, why string) string {
	suffix := fmt.Sprintf("-%d.%x%s", p.Partition, unique[:], why)
	topic := p.Topic
	if len(topic)+len(suffix) > maxDirName {
		topic = topic[:maxDirName-len(suffix)]
	}
	return topic + suffix
}

// parseRetiredDirName is the reverse of retiredDirName. Only the unique id shows that a broker has made the name.
func parseRetiredDirName(name, suffix string) (TopicPartition, bool) {
	name, found := strings.CutSuffix(name, suffix)
	at := strings.LastIndexByte(name, '.')
	if !found || at < 0 {
		return TopicPartition{}, false
	}
	if id, err := hex.DecodeString(name[at+1:]); err != nil || len(id) != len(wire.UUID{}) {
		return TopicPartition{}, false
	}
	return parseDirName(name[:at])
}

// parseDirName returns the partition that a directory's name stands for.
func parseDirName(name string) (TopicPartition, bool) {
	i := strings.LastIndexByte(name, '-')
	if i <= 0 {
		return TopicPartition{}, false
	}
	digits := name[i+1:]
	n, err := strconv.ParseInt(digits, 10, 32)
	if err != nil || n < 0 || strconv.FormatInt(n, 10) != digits {
		return TopicPartition{}, false
	}
	return TopicPartition{Topic: name[:i], Partition: int32(n)}, true
}
