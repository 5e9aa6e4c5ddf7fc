package admin

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// LogDir is a row of DescribeLogDirs: a log directory of a broker, usually a disk.
type LogDir struct {
	Broker int32
	Path   string
	// TotalBytes and UsableBytes are the size and the free space of the disk. They are -1 with brokers before 3.3.
	TotalBytes, UsableBytes int64
	Cordoned                bool           // the broker puts no new partitions here (from 4.3 on)
	Replicas                []ReplicaInDir // sorted by topic and partition
	Err                     error          // the disk has failed; its partitions on this broker are offline
}

// String returns the broker and the directory with the number of replicas, or the error.
func (d LogDir) String() string {
	if d.Err != nil {
		return fmt.Sprintf("broker %d %s: %v", d.Broker, d.Path, d.Err)
	}
	return fmt.Sprintf("broker %d %s: %d replicas", d.Broker, d.Path, len(d.Replicas))
}

// ReplicaInDir is a replica in a log dir. While it is being moved, it is in two of them.
type ReplicaInDir struct {
	TopicPartition
	Bytes     int64
	Future    bool  // it is being moved here
	OffsetLag int64 // how many offsets it is behind, if it is being moved here
}

// DescribeLogDirs returns the log dirs of all brokers, with the size of each partition. Rows are sorted by broker and path. If a disk
// has failed, its row has the error.
func (a *Admin) DescribeLogDirs(ctx context.Context) ([]LogDir, error) {
	name := func(d LogDir) string { return fmt.Sprintf("%010d %s", d.Broker, d.Path) }
	rows, err := atBrokers(ctx, a, name, a.logDirsOf)
	errs := []error{err}
	for i := range rows {
		errs = append(errs, rows[i].Err)
	}
	return rows, joinErrors(errs)
}

func (a *Admin) logDirsOf(ctx context.Context, broker int32) ([]LogDir, error) {
	req := message.NewDescribeLogDirsRequest()
	req.Topics = nil // all
	resp, err := once[*message.DescribeLogDirsResponse](ctx, a, broker, 0, req)
	if err != nil {
		return nil, err
	}
	if err := rowError("describe log dirs of", fmt.Sprint("broker ", broker), resp.ErrorCode, nil); err != nil {
		return nil, err
	}
	var rows []LogDir
	for _, r := range resp.Results {
		d := LogDir{Broker: broker, Path: r.LogDir, TotalBytes: r.TotalBytes, UsableBytes: r.UsableBytes, Cordoned: r.IsCordoned,
			Err: rowError("describe log dir", fmt.Sprintf("%s of broker %d", r.LogDir, broker), r.ErrorCode, nil)}
		for _, t := range r.Topics {
			for _, p := range t.Partitions {
				d.Replicas = append(d.Replicas, ReplicaInDir{TopicPartition: TopicPartition{Topic: t.Name, Partition: p.PartitionIndex},
					Bytes: p.PartitionSize, Future: p.IsFutureKey, OffsetLag: p.OffsetLag})
			}
		}
		sortFunc(d.Replicas, func(x, y ReplicaInDir) int { return x.Compare(y.TopicPartition) })
		rows = append(rows, d)
	}
	return rows, nil
}

// MovedReplica is a row of AlterReplicaLogDirs.
type MovedReplica struct {
	TopicPartition
	Path string // the destination log dir
	Err  error
}

// String returns the partition with its new log dir, or the error.
func (m MovedReplica) String() string {
	return rowString(m.TopicPartition, m.Err, " to %s", m.Path)
}

// AlterReplicaLogDirs moves replicas of a broker to other log dirs of the same broker, such as from a full disk to a
// new one. It returns when the broker has begun to move them. Clients are not affected. DescribeLogDirs shows the
// progress: a replica that is being moved is also in its old log dir. Rows are sorted by topic and partition.
func (a *Admin) AlterReplicaLogDirs(ctx context.Context, broker int32, paths map[TopicPartition]string) ([]MovedReplica, error) {
	partitions := sortedPartitions(paths)
	errs := a.rounds(ctx, len(partitions), moveRetriable, func(ctx context.Context, left []int, errs []error) {
		if err := a.checkBroker(ctx, broker); err != nil { // the client's metadata may be old
			setAll(errs, left, err)
			return
		}
		a.moveReplicas(ctx, broker, partitions, paths, left, errs)
	})
	rows := make([]MovedReplica, len(partitions))
	for i, tp := range partitions {
		rows[i] = MovedReplica{TopicPartition: tp, Path: paths[tp], Err: errs[i]}
	}
	return rows, outcome(ctx, errs)
}

// moveRetriable reports whether AlterReplicaLogDirs may succeed later. A new partition may not have reached the broker
// yet, but a failed disk does not recover.
func moveRetriable(err error, round int) bool {
	if errors.Is(err, errcode.KafkaStorageError) || (errors.Is(err, errcode.ReplicaNotAvailable) && round >= unknownRounds) {
		return false
	}
	return brokerRetriable(err, round)
}

func (a *Admin) moveReplicas(ctx context.Context, broker int32, partitions []TopicPartition, paths map[TopicPartition]string, some []int, errs []error) {
	req := message.NewAlterReplicaLogDirsRequest()
	byPath := map[string][]TopicPartition{}
	for _, i := range some {
		byPath[paths[partitions[i]]] = append(byPath[paths[partitions[i]]], partitions[i])
	}
	for _, path := range slices.Sorted(maps.Keys(byPath)) {
		d := message.AlterReplicaLogDir{Path: path}
		for _, t := range byTopic(byPath[path]) {
			d.Topics = append(d.Topics, message.AlterReplicaLogDirTopic{Name: t.name, Partitions: t.partitions})
		}
		req.Dirs = append(req.Dirs, d)
	}
	resp, err := once[*message.AlterReplicaLogDirsResponse](ctx, a, broker, 0, req)
	if err != nil {
		setAll(errs, some, err)
		return
	}
	results := map[TopicPartition]int16{}
	for _, t := range resp.Results {
		for _, p := range t.Partitions {
			results[TopicPartition{Topic: t.TopicName, Partition: p.PartitionIndex}] = p.ErrorCode
		}
	}
	for _, i := range some {
		code, ok := results[partitions[i]]
		var hint *string
		if errcode.Code(code) == errcode.LogDirNotFound {
			hint = new(fmt.Sprintf("broker %d has no log dir %s: DescribeLogDirs lists them", broker, paths[partitions[i]]))
		}
		errs[i] = resultError("move", partitions[i].String(), ok, code, hint)
	}
}
