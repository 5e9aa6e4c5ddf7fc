package topics

import (
	"context"
	"strconv"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam/offsets"
	"github.com/ottla-kafka/ottla/wire/compress"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/record"
)

// A partition without an offset, beside others with one, may have been added while the group had no members. Or it is
// as old as the others, and a client such as sarama has never committed it, because it has had no record.
//
// No fact tells them apart. Producers may set any timestamp, and a higher partition with an offset may have been added
// together with this one. So it is read from its start, and timestamps only count the records for a warning.

const pendingPrefix = "start pending since "

// Pending returns the metadata of the offset -1 that a group commits for a partition whose start it cannot look up yet.
// It says that the partition is as old as the group, and when the group subscribed. Clients take -1 for no offset.
func Pending(since time.Time) string { return pendingPrefix + strconv.FormatInt(since.UnixMilli(), 10) }

// PendingSince returns the time of Pending in milliseconds, or zero for any other metadata.
func PendingSince(metadata string) int64 {
	text, pending := strings.CutPrefix(metadata, pendingPrefix)
	since, err := strconv.ParseInt(text, 10, 64)
	if !pending || err != nil {
		return 0
	}
	return max(since, 0)
}

// ageTimeout limits the lookups of timestamps.
const ageTimeout = 5 * time.Second

// CountDoubtful returns how many records of doubtful partitions are older than the group's last run.
func CountDoubtful(ctx context.Context, cl *client.Client, ages map[topicPartition]Age) map[topicPartition]int64 {
	ran, doubted := map[string]int64{}, map[topicPartition]int64{}
	for tp, age := range ages {
		if _, known := ran[tp.Topic]; !known {
			ran[tp.Topic] = lastRun(ctx, cl, tp.Topic, age.others)
		}
		doubted[tp] = ran[tp.Topic]
		if doubted[tp] <= 0 {
			doubted[tp] = offsets.Latest
		}
	}
	return countOlder(ctx, cl, doubted)
}

// lastRun returns a time at which the group still ran, in milliseconds: the timestamp of the last record before one of
// its offsets. It is -1 if there is none.
func lastRun(ctx context.Context, cl *client.Client, topic string, committed map[int32]offsets.Offset) int64 {
	const most = 8 // partitions to look at
	ctx, cancel := context.WithTimeout(ctx, ageTimeout)
	defer cancel()

	topology := cl.Topology()
	last, looked := int64(-1), 0
	for p := int32(0); topology.Topic(topic).Partition(p) != nil && looked < most; p++ {
		at := committed[p].At - 1
		if at < 0 {
			continue
		}
		looked++
		batch, _, err := record.Next(FetchAt(ctx, cl, topology, topicPartition{Topic: topic, Partition: p}, at))
		if err != nil {
			continue
		}
		records, err := record.Open(batch, record.ReadOptions{Decompressor: compress.NewDecompressor()})
		switch h := records.Header(); {
		case err != nil:
		case h.LastOffset() <= at:
			last = max(last, h.MaxTimestamp)
		case h.BaseOffset <= at: // the group has stopped inside the batch
			last = max(last, min(h.BaseTimestamp, h.MaxTimestamp))
		}
	}
	return last
}

// countOlder returns how many offsets of some partitions are before the first record with a timestamp.
func countOlder(ctx context.Context, cl *client.Client, timestamps map[topicPartition]int64) map[topicPartition]int64 {
	ctx, cancel := context.WithTimeout(ctx, ageTimeout)
	defer cancel()
	list := func(timestamp func(topicPartition) int64) Listed {
		wanted, all := map[topicPartition]int64{}, Listed{}
		for tp := range timestamps {
			if _, _, led := cl.Topology().Leader(tp.Topic, tp.Partition); led {
				wanted[tp] = timestamp(tp)
			}
		}
		_ = ListOnce(ctx, cl, false, wanted, func(found Listed) { // the count is only for a warning
			for tp, o := range found {
				all[tp] = o
			}
		})
		return all
	}
	starts := list(func(topicPartition) int64 { return offsets.Earliest })
	ends := list(func(topicPartition) int64 { return offsets.Latest })

	counts := map[topicPartition]int64{}
	for tp, o := range list(func(tp topicPartition) int64 { return timestamps[tp] }) {
		if o.Offset < 0 { // all records are older
			o = ends[tp]
		}
		if start, known := starts[tp]; known && o.Offset > start.Offset {
			counts[tp] = o.Offset - start.Offset
		}
	}
	return counts
}

// fetchBytes limits the response of FetchAt. A broker returns the first batch even if it is larger.
const fetchBytes = 64 << 10

// FetchAt returns the batches at an offset, or nil.
func FetchAt(ctx context.Context, cl *client.Client, topology *client.Topology, tp topicPartition, offset int64) []byte {
	data, err := fetchPartition(ctx, cl, topology, tp, offset, false)
	if err != nil {
		return nil
	}
	return data.Records
}

// fetchPartition sends one small Fetch, which does not wait for records. stable is for read_committed.
func fetchPartition(ctx context.Context, cl *client.Client, topology *client.Topology, tp topicPartition, offset int64,
	stable bool) (*message.FetchResponsePartitionData, error) {
	leader, epoch, led := topology.Leader(tp.Topic, tp.Partition)
	if !led {
		return nil, errcode.LeaderNotAvailable
	}
	var p message.FetchRequestFetchPartition
	p.SetDefaults()
	p.Partition = tp.Partition
	p.CurrentLeaderEpoch = epoch
	p.FetchOffset = offset
	p.PartitionMaxBytes = fetchBytes
	req := message.NewFetchRequest()
	req.Topics = []message.FetchRequestFetchTopic{{Topic: tp.Topic, TopicId: topology.Topic(tp.Topic).ID,
		Partitions: []message.FetchRequestFetchPartition{p}}}
	if stable {
		req.IsolationLevel = 1
	}
	resp, err := cl.Request(ctx, client.Broker(leader), req)
	if err != nil {
		return nil, err
	}
	for _, t := range resp.(*message.FetchResponse).Responses {
		if len(t.Partitions) > 0 {
			return &t.Partitions[0], errcode.Code(t.Partitions[0].ErrorCode).Err()
		}
	}
	return nil, errcode.UnknownTopicOrPartition
}
