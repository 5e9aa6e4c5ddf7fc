package consumer

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/client/seam/offsets"
	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/consumer/internal/groups"
	"github.com/ottla-kafka/ottla/consumer/internal/letter"
	"github.com/ottla-kafka/ottla/consumer/internal/topics"
	"github.com/ottla-kafka/ottla/wire/compress"
	"github.com/ottla-kafka/ottla/wire/record"
)

// A deploy that renames or removes a RetryTopic leaves records in the former topic. The group of the retry topics still has
// offsets for it, so its consumer can find the topic, and subscribes to it until it has no lag. That needs no other right
// than reading it did. A record waits there until it is due; see wakeTime.

const (
	firstFormerCheck = 10 * time.Second
	formerCheckEvery = 5 * time.Minute
	// formerAfter is how long a topic must have no reader. Members may have different retry topics, and restart.
	formerAfter = time.Minute
	// drainCheckEvery is short, because a subscription may let the broker create a topic again that was just deleted.
	drainCheckEvery = 10 * time.Second
)

// formerTopics finds the former retry topics of one call of Run.
type formerTopics struct {
	r *Consumer // of the retry topics
	p *plan
}

// watch keeps looking, because the old members of a deploy leave after this one has joined. It ends with the consumer.
func (f formerTopics) watch() {
	var before, draining, strandedBefore []string
	for pause := firstFormerCheck; wait.Sleep(f.r.life, pause) == nil; {
		now, stranded := f.find(f.r.life, draining)
		for _, topic := range stranded {
			if slices.Contains(strandedBefore, topic) {
				f.warnOfStranded(topic)
			}
		}
		confirmed := slices.DeleteFunc(slices.Clone(now), func(topic string) bool { return !slices.Contains(before, topic) })
		if !slices.Equal(confirmed, draining) && f.r.Subscribe(slices.Concat(f.r.cfg.Topics, confirmed)...) == nil {
			draining = confirmed
		}

		switch {
		case len(now) > 0 && len(now) == len(draining):
			pause = drainCheckEvery
		case len(now)+len(before) > 0: // a topic may be missing only because its lookup has failed
			pause = formerAfter
		default:
			pause = formerCheckEvery
		}
		before, strandedBefore = now, stranded
	}
}

// addToJob is for Run with UntilEnd, which would end before watch has looked twice. The consumer has not joined yet.
func (f formerTopics) addToJob(ctx context.Context) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(f.p.quit, cancel)()
	defer context.AfterFunc(f.r.life, cancel)()
	found, stranded := f.find(ctx, nil)
	f.r.subscribed.Store(listing(slices.Concat(f.r.cfg.Topics, found)))
	for _, topic := range stranded {
		f.warnOfStranded(topic)
	}
}

func (f formerTopics) warnOfStranded(topic string) {
	seam.Warn(f.r.cl, 0, "kafka consumer: records wait in a retry topic that no member reads", "topic", topic,
		"group", f.r.cfg.Group.ID, "hint", "they are from a topic that this consumer does not read; start their service, or "+
			"name the retry topic in a RetryTopic until it has no lag; to give the records up, delete it")
}

// find returns the former topics in which retries of this consumer wait, sorted. It leaves out a topic that it cannot look
// up, or that a member reads, unless this member is draining it already. stranded are those that have only retries of
// the group's other topics. Another service may share the group, and while it is down, this one's handler must not get
// its records.
func (f formerTopics) find(ctx context.Context, draining []string) (found, stranded []string) {
	r := f.r
	ctx, cancel := r.withAPITimeout(ctx)
	defer cancel()
	committed, _ := offsets.Fetch(ctx, r.cl, offsets.Query{Group: r.cfg.Group.ID})
	others := slices.DeleteFunc(topics.Names(slices.Collect(maps.Keys(committed))), f.inUse)
	if len(others) == 0 {
		return nil, nil
	}

	group, err := groups.Describe(ctx, r.cl, r.cfg.Group.ID)
	others = slices.DeleteFunc(others, func(topic string) bool {
		mayHaveReader := err != nil || group.Vague || group.Subscribes(topic)
		return mayHaveReader && !slices.Contains(draining, topic)
	})
	if len(others) == 0 {
		return nil, nil
	}

	existing, _ := topics.Now(ctx, r.cl, others) // the other lookups would let the broker create a deleted topic again
	for _, topic := range slices.Sorted(maps.Keys(existing)) {
		next := map[TopicPartition]int64{}
		for p := range existing[topic].Partitions {
			tp := TopicPartition{Topic: topic, Partition: p}
			if o := committed[tp]; o.Err == nil { // a partition without an offset is unread
				next[tp] = o.At
			}
		}
		switch own, strays := f.hasRetries(ctx, topic, next); {
		case own:
			found = append(found, topic)
		case strays:
			stranded = append(stranded, topic)
		}
	}
	return found, stranded
}

// inUse reports whether the program reads or writes a topic now. Its records are then no retries that were left behind.
func (f formerTopics) inUse(topic string) bool {
	return f.r.cfg.names(topic) || topic == f.p.run.DeadLetter || f.p.strays.reads(topic)
}

// hasRetries reports whether a topic has a retry for this consumer, from the given offsets on. If not, strays says
// whether it has one of another topic of the group.
func (f formerTopics) hasRetries(ctx context.Context, topic string, next map[TopicPartition]int64) (own, strays bool) {
	if len(next) == 0 {
		return false, false
	}
	cl := f.r.cl
	seam.AddTopics(cl, topic) // keeps its leaders between the lookups
	defer seam.RemoveTopics(cl, topic)

	parts := slices.Collect(maps.Keys(next))
	first, _ := topics.OffsetsAt(ctx, cl, offsets.Earliest, parts)
	for tp, at := range first {
		first[tp] = max(at, next[tp])
	}
	ends, _ := topics.OffsetsAt(ctx, cl, offsets.Latest, parts)
	options := record.ReadOptions{Decompressor: compress.NewDecompressor(), Limit: f.r.cfg.MaxDecompressed}
	own = topics.Between(first, ends).Search(ctx, cl, options, func(h record.Headers) bool {
		failure := letter.FailureOf(new(template).headers(h))
		if failure.IsForeign(f.p.owner.cfg.Group.ID) {
			return false
		}
		stray := f.p.strays.isStray(failure)
		strays = strays || stray
		return !stray
	})
	return own, strays
}
