package run

import (
	"cmp"
	"context"
	"fmt"
	"math"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/txn/stream/internal/machine"
	"github.com/ottla-kafka/ottla/txn/stream/internal/placement"
	"github.com/ottla-kafka/ottla/wire/hash"
)

// The size of a sample: the newest records of the first partitions. Older ones may be from before a topic grew.
const sampledPartitions, sampledRecords = 4, 100

// sample has the partition of some keys of a topic.
type sample map[string]int32

// newest calls f for about the last records of the first partitions of a topic. It may find fewer: the workers report
// errors. whole means that it has read each of them to its end.
func newest(ctx context.Context, cl *client.Client, topic string, partitions int32, records int64,
	f func(*consumer.Record)) (whole bool, err error) {
	list := partitionsOf(topic, partitions)
	limited, cancel := context.WithTimeout(ctx, peekLimit)
	defer cancel()
	starts, _ := admin.New(cl).ListOffsets(limited, admin.Earliest, list...)
	ends, _ := admin.New(cl).ListOffsets(limited, admin.LastStable, list...)
	var from []consumer.Assignment
	for n := range min(len(starts), len(ends)) {
		if start, end := starts[n], ends[n]; start.Err == nil && end.Err == nil && start.Offset < end.Offset {
			at := consumer.AtOffset(max(start.Offset, end.Offset-records))
			from = append(from, consumer.Assignment{TopicPartition: end.TopicPartition, Start: at})
		}
	}

	left := 2 * records * int64(len(from))
	err = peek(ctx, cl, from, func(r *consumer.Record) bool {
		if r.Key != nil {
			f(r)
		}
		left--
		return left > 0
	})
	return left > 0 && limited.Err() == nil, err
}

// sampleOf returns recent keys of an input: as they are, and as the application writes them in a format.
func sampleOf(ctx context.Context, cl *client.Client, f *machine.Feed, partitions int32,
	format machine.Keys) (raw, respelled sample, err error) {
	raw, respelled = sample{}, sample{}
	_, err = newest(ctx, cl, f.Topic, min(partitions, sampledPartitions), sampledRecords, func(r *consumer.Record) {
		raw[string(r.Key)] = r.Partition
		if format == nil {
			return
		}
		if key, ok := f.Keys().Respell(r.Headers, r.Key, format); ok {
			respelled[string(key)] = r.Partition
		}
	})
	return raw, respelled, err
}

// checkPartitioners fails if inputs that meet at state put a key into different partitions. sure is false while there
// are too few keys to tell.
func (i *instance) checkPartitioners(ctx context.Context) (sure bool, err error) {
	sure = true
	for _, set := range i.layout.Plan.Joined() {
		partitions := i.layout.Width(set[0])
		if partitions == 1 {
			continue
		}
		format := i.layout.Plan.KeysAt(set)
		raw, respelled := map[string]sample{}, map[string]sample{}
		for _, f := range set {
			if f.Writer == nil && err == nil {
				raw[f.Topic], respelled[f.Topic], err = sampleOf(ctx, i.cl, f, partitions, format)
			}
		}
		if err != nil {
			return false, err
		}
		// A repartition topic places keys by our bytes. Only between inputs do their own bytes matter.
		compared := []map[string]sample{respelled}
		if len(raw) == len(set) || format == nil {
			compared = append(compared, raw)
		}
		var v comparison
		var split string
		for _, samples := range compared {
			v = comparePartitioners(set, samples, raw, partitions)
			if v.err != nil {
				return true, v.err
			}
			split = cmp.Or(split, v.split)
		}
		sure = sure && v.sure
		if stray := cmp.Or(v.stray, split); stray != "" {
			i.warn(0, "a few keys of a joined topic are in the wrong partition, and miss their rows", "topic", stray)
		}
	}
	return sure, nil
}

// misplaced counts the keys that are not in the partition that place gives them. It skips those that place does not
// know.
func (s sample) misplaced(place func(key string) (int32, bool)) (wrong, of int) {
	for key, p := range s {
		if q, ok := place(key); ok {
			of++
			if p != q {
				wrong++
			}
		}
	}
	return wrong, of
}

func (s sample) place(key string) (int32, bool) {
	p, ok := s[key]
	return p, ok
}

// respells reports whether most keys are stored with other bytes. Those that are in the right partition then are so by
// chance, however many they are.
func (s sample) respells(raw sample) bool {
	_, same := s.misplaced(raw.place)
	return len(s) >= 2 && 2*same < len(s)
}

func murmur2(partitions int32) func(string) (int32, bool) {
	return func(key string) (int32, bool) { return hash.Partition([]byte(key), partitions), true }
}

// comparison is the result of comparePartitioners.
type comparison struct {
	err   error
	sure  bool
	stray string // a topic with a few misplaced keys
	split string // two topics that have a few keys in different partitions
}

// comparePartitioners looks for one topic that follows murmur2 beside one that does not, and for keys in two
// partitions. raw has the same keys as they are stored.
func comparePartitioners(set []*machine.Feed, samples, raw map[string]sample, partitions int32) (v comparison) {
	const advice = "They meet at an operator with state, which would miss records. Call Repartition on the stream of " +
		"%q. Changing the partitioner of its producers would not move the records that it has. Added partitions " +
		"move keys too: call Repartition right after From for each topic that has gained some"
	// keys that agree by a chance of 1 in a million
	enough := int(math.Ceil(math.Log(1e6) / math.Log(float64(partitions))))
	var follows, strays string
	v.sure = true
	for _, f := range set {
		wrong, of := samples[f.Topic].misplaced(murmur2(partitions))
		switch {
		case placement.Systematic(wrong, of), wrong > 0 && samples[f.Topic].respells(raw[f.Topic]):
			strays = f.Topic
			continue
		case f.Writer != nil || of >= enough*(1+wrong):
			follows = f.Topic
		default:
			v.sure = false
		}
		if wrong > 0 {
			v.stray = f.Topic
		}
	}

	if strays != "" && follows != "" {
		v.err = fmt.Errorf("the topics %q and %q have different partitioners, or spell their keys differently, or one "+
			"has gained partitions: only the first follows murmur2. "+advice, follows, strays, strays)
	}
	if strays == "" || v.err != nil {
		return v
	}

	v.stray = ""
	for _, f := range set {
		wrong, of := samples[f.Topic].misplaced(samples[strays].place)
		if wrong > 0 {
			v.split = f.Topic + " or " + strays
		}
		if placement.Systematic(wrong, of) {
			v.err = fmt.Errorf("the topics %q and %q have different partitioners, or spell their keys differently, or one "+
				"has gained partitions: %d of %d common keys are in different partitions. "+advice,
				f.Topic, strays, wrong, of, strays)
		}
	}
	return v
}
