package run

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"math/bits"
	"slices"
	"time"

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

// newest calls f for about the last records of the first partitions that have any, up to most. It may find fewer: the
// workers report errors. whole means that it has read each of them to its end.
func newest(ctx context.Context, cl *client.Client, topic string, partitions int32, most int, records int64,
	f func(*consumer.Record)) (whole bool, err error) {
	limited, cancel := context.WithTimeout(ctx, peekLimit)
	defer cancel()
	spans, _ := spansOf(limited, cl, admin.Earliest, partitionsOf(topic, partitions))
	var from []consumer.Assignment
	for _, s := range spans[:min(len(spans), most)] {
		from = append(from, consumer.Assignment{TopicPartition: s.TopicPartition, Start: consumer.AtOffset(max(s.from, s.to-records))})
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
	_, err = newest(ctx, cl, f.Topic, partitions, sampledPartitions, sampledRecords, func(r *consumer.Record) {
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
// are too few keys to tell. isEarly means that the first records are coming: they may be in any partition, and are too
// few for a warning.
func (i *instance) checkPartitioners(ctx context.Context, isEarly bool) (sure bool, err error) {
	sure = true
	for _, set := range i.layout.Plan.Joined() {
		partitions := i.layout.Width(set[0])
		if partitions == 1 {
			continue
		}
		format := i.layout.Plan.KeysAt(set)
		searched := partitions
		if !isEarly { // a partition without a leader would delay the start
			searched = min(partitions, sampledPartitions)
		}
		raw, respelled := map[string]sample{}, map[string]sample{}
		for _, f := range set {
			if f.Writer == nil && err == nil {
				raw[f.Topic], respelled[f.Topic], err = sampleOf(ctx, i.cl, f, searched, format)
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
				return true, fmt.Errorf("%w. Any results that the application has already written may be wrong. To replace "+
					"them, also reset it with %s", v.err, i.layout.Plan.ResetCommand())
			}
			split = cmp.Or(split, v.split)
		}
		sure = sure && v.sure
		if stray := cmp.Or(v.stray, split); stray != "" && !isEarly {
			i.warn(0, "a few keys of a joined topic are in the wrong partition, and miss their rows", "topic", stray)
		}
	}
	if sure {
		i.agree.Store(true)
	}
	return sure, nil
}

// firstRecords of an input are each checked by checkFirstKeys. Two misplaced keys among them end Run.
const firstRecords = 8

// checkFirstKeys compares the partitioners before an input's first records, and then each time that their number has
// doubled, until they are known to agree. The inputs of a new application are often empty when it starts.
func (w *worker) checkFirstKeys(records []consumer.Record) error {
	if w.agree.Load() {
		return nil
	}
	isDue := false
	for tp, run := range byPartition(records) {
		if slices.Contains(w.layout.Plan.Sources, tp.Topic) {
			before := w.fetched[tp.Topic]
			w.fetched[tp.Topic] += uint(len(run))
			isDue = isDue || before < firstRecords || bits.Len(before) < bits.Len(w.fetched[tp.Topic])
		}
	}
	if !isDue {
		return nil
	}
	ctx, cancel := context.WithTimeout(w.ctx, time.Second)
	defer cancel()
	if sure, err := w.checkPartitioners(ctx, true); sure {
		return err
	}
	return nil // the keys are too few, or the brokers slow; watch tries again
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
			v.sure = v.sure && of >= enough // two other partitioners may agree on the first keys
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
