package records

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/facts"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/loss"
	browse "github.com/ottla-kafka/ottla/fakebroker/internal/tools/records"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/producer/partition"
	"github.com/ottla-kafka/ottla/wire/record"
)

// target is the topic of a produce. It knows which records the producer or the broker would refuse.
type target struct {
	topic    partition.Topic
	fit      *browse.Fit
	cure     string // for a record that lacks the topic's schema
	producer producer.Config
	configs  topicConfigs // of the topic; empty if the user may not describe them
	limits   topicLimits
	io       cli.Streams
	flag     string          // that sets a property of the producer
	headers  []record.Header // the memory of checkSize

	placedByFlag             bool // -p names the partition
	keepsPartitions          bool // the user has asked for that
	warnedOfKey, warnedOfAge bool
}

// newTarget warns if the topic is internal. It reads the topic's configs only if it needs them for that, or for check.
func newTarget(ctx context.Context, s *cli.Session, topic admin.Topic, fit *browse.Fit, checks bool) *target {
	t := &target{topic: partition.Topic{Name: topic.Name, Partitions: int32(len(topic.Partitions))},
		producer: s.Producer, io: s.Streams, flag: "-X", configs: topicConfigs{}, fit: fit,
		cure: "encode JSON with --value-schema latest or --key-schema latest. " +
			"Move records between clusters with 'ottla copy', or with 'consume --decode' and --same-schemas"}
	if checks || t.topic.Partitions == 1 {
		rows, _ := s.Admin.DescribeConfigs(ctx, admin.TopicConfigs(topic.Name)) // without them, only the broker checks
		for _, setting := range facts.Settings(rows[0]) {
			t.configs[setting.Name] = setting
		}
	}
	t.limits = t.configs.limits()

	likeRegistry := t.topic.Partitions == 1 && t.configs.value("cleanup.policy") == "compact"
	s.WarnOf(ctx, loss.Change{Writes: []string{topic.Name}, MayHoldSchemas: likeRegistry})
	return t
}

// check returns an error for a record of a file that cannot be written.
func (t *target) check(ctx context.Context, rec producer.Record, from browse.Origin, at position, now time.Time) error {
	if err := t.checkFit(ctx, &rec, from, at); err != nil {
		return err
	}
	if err := t.checkSize(&rec); err != nil {
		return err
	}
	if rec.Key == nil && t.limits.compacts {
		return errors.New("the topic is compacted, so each record needs a key: add -k SEP or --key, or a key in JSON")
	}
	return t.checkTime(rec.Timestamp, now, at)
}

// checkFit refuses a record that the topic's readers would misread. It also warns, once, of a key that has a partition
// of its own choice, and that the topic's writers would send elsewhere.
func (t *target) checkFit(ctx context.Context, rec *producer.Record, from browse.Origin, at position) error {
	p, named := rec.Partition()
	if named && (p < 0 || p >= t.topic.Partitions) {
		advice := "add --repartition to let the keys decide; " + otherPartitioners
		if t.placedByFlag {
			advice = "change -p"
		}
		return fmt.Errorf("topic %s has no partition %d, only 0 to %d: %s",
			t.topic.Name, p, t.topic.Partitions-1, advice)
	}

	onPurpose := t.placedByFlag || t.keepsPartitions
	from.Partition = from.Partition && !onPurpose
	if err := t.fit.Check(ctx, rec, from); err != nil {
		return explainMisfit(err, t.cure)
	}
	if onPurpose || from.Partition || t.warnedOfKey {
		return nil
	}
	if err := t.fit.Misplaced(rec); err != nil {
		t.warnedOfKey = true
		t.io.Notef("%v: %v. It keeps its partition; --repartition lets the keys decide", at, err)
	}
	return nil
}

// checkSize measures a batch with only this record, as producer and broker do.
func (t *target) checkSize(rec *producer.Record) error {
	t.headers = t.headers[:0]
	for _, h := range rec.Headers {
		t.headers = append(t.headers, record.Header(h))
	}
	var empty record.Builder
	size := int64(record.HeaderSize + empty.SizeOf(0, rec.Key, rec.Value, t.headers))
	tooLarge := func(limit int64, advice string) error {
		return fmt.Errorf("the record has %d bytes with its overhead, and the limit is %d: %s", size, limit, advice)
	}
	compressed := t.producer.Compression != "" && t.producer.Compression != "none" // the broker measures the result
	switch topicLimit := t.limits.maxMessageBytes; {
	case size > int64(t.producer.MaxRequestSize):
		return tooLarge(int64(t.producer.MaxRequestSize),
			"raise "+t.flag+" max.request.size=N and the topic's max.message.bytes")
	case size > t.producer.BufferMemory:
		return tooLarge(t.producer.BufferMemory, "raise "+t.flag+" buffer.memory=N")
	case size > topicLimit && !compressed:
		return tooLarge(topicLimit, "raise the topic's max.message.bytes, or compress with -z")
	case size > t.limits.segmentBytes && !compressed:
		return tooLarge(t.limits.segmentBytes, "raise the topic's segment.bytes, or compress with -z")
	}
	return nil
}

// checkTime also warns, once, of a record that retention may delete at once.
func (t *target) checkTime(timestamp, now time.Time, at position) error {
	if timestamp.IsZero() || t.limits.logAppendTime {
		return nil
	}
	age := now.UnixMilli() - timestamp.UnixMilli()
	text := func() string { return timestamp.UTC().Format(time.RFC3339) }
	for _, rule := range [...]struct {
		key             string
		distance, limit int64
	}{
		{"message.timestamp.before.max.ms", age, t.limits.maxBefore},
		{"message.timestamp.after.max.ms", -age, t.limits.maxAfter},
		{"message.timestamp.difference.max.ms", max(age, -age), t.limits.maxDifference}, // before Apache Kafka 4
	} {
		if rule.distance > rule.limit {
			return fmt.Errorf("the timestamp %s is too far from now: the topic has %s=%d", text(), rule.key, rule.limit)
		}
	}
	if !t.warnedOfAge && t.limits.expires(timestamp, now) {
		t.warnedOfAge = true
		t.io.Notef("%v: the timestamp %s is older than the topic's retention.ms=%s, "+
			"so the record may be deleted at once", at, text(), t.configs.value("retention.ms"))
	}
	return nil
}
