package decoding

import (
	"bytes"
	"context"
	"math/rand/v2"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/client/seam/offsets"
	"github.com/ottla-kafka/ottla/consumer/internal/topics"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/compress"
	"github.com/ottla-kafka/ottla/wire/record"
)

// A sample has two runs of records from each of a few partitions.
const (
	sampledPartitions = 2
	runRecords        = 8
	sampleTimeout     = 10 * time.Second
	lookupTimeout     = sampleTimeout / 3 // so that a broker that hangs leaves time for the partitions of the others
)

// Sampled is one record of a sample.
type Sampled struct {
	client.TopicPartition
	Offset     int64
	Timestamp  time.Time
	Key, Value []byte
	Headers    producer.Headers
}

func (r *Sampled) part(key bool) []byte {
	if key {
		return r.Key
	}
	return r.Value
}

// place is the offset at which a run begins.
type place struct {
	client.TopicPartition
	offset int64
}

// sample returns some records of a topic that have a key, or a value. It reports no errors: the reader does that, and
// the next sample may have more luck.
func sample(ctx context.Context, cl *client.Client, topic string, keys bool) (list []Sampled) {
	ctx, cancel := context.WithTimeout(ctx, sampleTimeout)
	defer cancel()
	seam.AddTopics(cl, topic)
	defer seam.RemoveTopics(cl, topic)
	topology, err := cl.AwaitTopics(ctx, topic)
	if err != nil || topology.Topic(topic) == nil {
		return nil
	}
	for _, at := range drawPlaces(ctx, cl, topology, topic) {
		list = append(list, firstRecords(topics.FetchAt(ctx, cl, topology, at.TopicPartition, at.offset), at, keys)...)
	}
	return list
}

// drawPlaces chooses partitions that have records. One run of each has the newest records. The other begins at random,
// so that each record gets its turn, however much garbage is around it.
func drawPlaces(ctx context.Context, cl *client.Client, topology *client.Topology, topic string) (places []place) {
	offsetsAt := func(timestamp int64) map[client.TopicPartition]int64 {
		wanted, found := map[client.TopicPartition]int64{}, map[client.TopicPartition]int64{}
		for p := range int32(len(topology.Topic(topic).Partitions)) {
			if _, _, ok := topology.Leader(topic, p); ok {
				wanted[client.TopicPartition{Topic: topic, Partition: p}] = timestamp
			}
		}
		ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
		defer cancel()
		_ = topics.ListOffsets(ctx, cl, "Decode", false, wanted, func(tp client.TopicPartition, o topics.Found) {
			found[tp] = o.Offset
		})
		return found
	}
	starts, ends := offsetsAt(offsets.Earliest), offsetsAt(offsets.Latest)
	var filled []client.TopicPartition
	for tp, start := range starts {
		if ends[tp] > max(start, 0) {
			filled = append(filled, tp)
		}
	}
	rand.Shuffle(len(filled), func(i, j int) { filled[i], filled[j] = filled[j], filled[i] })
	for _, tp := range filled[:min(len(filled), sampledPartitions)] {
		start, end := starts[tp], ends[tp]
		places = append(places, place{tp, max(start, end-runRecords)})
		if end-start > runRecords {
			places = append(places, place{tp, start + rand.Int64N(end-start)})
		}
	}
	return places
}

// firstRecords returns the first records from a place on whose keys, or values, are not null.
func firstRecords(batches []byte, at place, keys bool) (list []Sampled) {
	options := record.ReadOptions{Decompressor: compress.NewDecompressor()}
	for len(list) < runRecords {
		batch, rest, err := record.Next(batches)
		if err != nil {
			break
		}
		batches = rest
		records, err := record.Open(batch, options)
		header := records.Header()
		if err != nil || header.Control() {
			continue
		}
		for r := range records.All() {
			in := Sampled{at.TopicPartition, r.Offset, time.UnixMilli(r.Timestamp), r.Key, r.Value, nil}
			if r.Offset < at.offset || in.part(keys) == nil || len(list) == runRecords {
				continue
			}
			in.Key, in.Value = bytes.Clone(r.Key), bytes.Clone(r.Value) // the batch may be far larger
			for name, value := range r.Headers.All() {
				in.Headers = append(in.Headers, producer.Header{Key: name, Value: bytes.Clone(value)})
			}
			list = append(list, in)
		}
	}
	return list
}
