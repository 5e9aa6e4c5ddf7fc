package server

import (
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/storage"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// handleAlterReplicaLogDirs begins to move logs to other log dirs and answers at once. DescribeLogDirs tells how far they are.
func handleAlterReplicaLogDirs(b *Broker, r *Request) {
	resp := message.NewAlterReplicaLogDirsResponse()
	for _, d := range r.Body.(*message.AlterReplicaLogDirsRequest).Dirs {
		for _, t := range d.Topics {
			for _, index := range t.Partitions {
				answerMove(resp, t.Name, index, b.moveReplica(t.Name, index, d.Path))
			}
		}
	}
	r.Respond(resp)
}

func answerMove(resp *message.AlterReplicaLogDirsResponse, topic string, index int32, code errcode.Code) {
	i := slices.IndexFunc(resp.Results, func(t message.AlterReplicaLogDirTopicResult) bool { return t.TopicName == topic })
	if i < 0 {
		i = len(resp.Results)
		resp.Results = append(resp.Results, message.AlterReplicaLogDirTopicResult{TopicName: topic})
	}
	resp.Results[i].Partitions = append(resp.Results[i].Partitions, message.AlterReplicaLogDirPartitionResult{PartitionIndex: index, ErrorCode: int16(code)})
}

func (b *Broker) moveReplica(topic string, index int32, dir string) errcode.Code {
	err := b.storage.Move(storage.TopicPartition{Topic: topic, Partition: index}, dir, time.Now())
	if err != nil {
		b.log.Info("log is not moved", "topic", topic, "partition", index, "to", dir, "err", err)
	}
	code := storage.CodeOf(err)
	if code == errcode.ReplicaNotAvailable && b.Image().Topic(topic).Partition(index) == nil {
		return errcode.UnknownTopicOrPartition
	}
	return code
}

// replicaMoved tells the controller where a log is now.
func (b *Broker) replicaMoved(p storage.TopicPartition) {
	img := b.Image()
	if t := img.Topic(p.Topic); t != nil {
		b.assignReplicas(img, []*image.Topic{t})
	}
}

// assignedDir returns the log dir that the metadata names for a partition; zero if it names none.
func (b *Broker) assignedDir(p storage.TopicPartition) wire.UUID {
	want := b.driver.Image().Topic(p.Topic).Partition(p.Partition)
	if want == nil || undecided(want.Directory(b.opts.NodeID)) {
		return wire.UUID{}
	}
	return want.Directory(b.opts.NodeID)
}

// moveRateConfig is set by kafka-reassign-partitions --replica-alter-log-dirs-throttle. It is dynamic only, and so in no table.
const moveRateConfig = "replica.alter.log.dirs.io.max.bytes.per.second"

// moveRate returns how many bytes a second moves between log dirs may copy.
func (b *Broker) moveRate() float64 { return b.rate(moveRateConfig) }
