package consumer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer/internal/letter"
	"github.com/ottla-kafka/ottla/consumer/internal/topics"
	"github.com/ottla-kafka/ottla/producer"
)

// Redriven is the result of [Redrive].
type Redriven struct {
	Sent    map[string]int // number of records sent, by destination topic
	Skipped int            // records that RedriveIf has rejected, or that cannot be sent back
}

// RedriveOption configures one call of [Redrive].
type RedriveOption func(*redrive)

// RedriveTo sends the dead letters to a [RetryTopic] instead of their original topic, so that other groups do not get
// them again. Name a retry topic of the group in which they failed. The topic's delay does not apply to them, but they
// have to wait behind the records that are already in the topic. So choose the topic with the shortest delay.
//
// Only one group reads a retry topic, so [Redrive] fails if the dead letters come from several groups. In that case,
// use [RedriveIf] to select the dead letters of one group by their HeaderDeadGroup header.
func RedriveTo(retryTopic string) RedriveOption { return func(r *redrive) { r.to = retryTopic } }

// RedriveGroup names the consumer group whose offsets record which dead letters have been sent back. The default is the
// name of the dead-letter topic followed by "-redrive". A new group starts with the oldest dead letter.
//
// [Redrive] asks the brokers to keep the group's offsets until you delete the group; see [KeepOffsets]. If the process
// crashes during Redrive, the offsets expire after offsets.retention.minutes (7 days). [RedriveDryRun] shows how many
// records a call would send.
func RedriveGroup(id string) RedriveOption { return func(r *redrive) { r.group = id } }

// RedriveIf sends only the dead letters for which f returns true. The stored position also moves past the other dead
// letters, so a later call with the same group would miss them. RedriveIf therefore needs a [RedriveGroup] of its own.
func RedriveIf(f func(deadLetter Record) bool) RedriveOption {
	return func(r *redrive) { r.wanted = f }
}

// RedriveDryRun makes [Redrive] only count the records. It sends and commits nothing.
func RedriveDryRun() RedriveOption { return func(r *redrive) { r.dryRun = true } }

// redrive holds the options and the state of one call of Redrive.
type redrive struct {
	to, group string
	wanted    func(Record) bool
	dryRun    bool

	c        *Consumer
	letters  letter.Writer
	result   Redriven
	warned   bool
	failedIn string // the group of the dead letters so far

	partitions map[string]int32 // how many each topic has; see partitionsOf
}

// Redrive sends the records of a dead-letter topic back to the partitions that they came from. Each record keeps its
// key, value and original headers. It loses the headers that describe its failure, and gets a new timestamp. Call
// Redrive when the cause of the failures is fixed.
//
// Redrive stops at the offsets that were the end of the topic when it began, so a record that fails again is not sent
// twice. The next call continues from there; see [RedriveGroup]. After an error or a crash, the next call may repeat up
// to 500 records. Do not run two calls with the same group at the same time.
//
// Redrive deletes nothing. It skips the following dead letters, and logs a warning:
//   - those whose headers name no original topic
//   - those whose original topic or partition no longer exists
//   - those that a broker wrote for a share group without a copy of the record
func Redrive(ctx context.Context, cl *client.Client, deadLetterTopic string, opts ...RedriveOption) (Redriven, error) {
	r := &redrive{result: Redriven{Sent: map[string]int{}}}
	r.partitions = map[string]int32{}
	for _, o := range opts {
		if o != nil {
			o(r)
		}
	}
	if err := r.run(ctx, cl, deadLetterTopic); err != nil {
		return r.result, fmt.Errorf("consumer: Redrive of %s: %w", deadLetterTopic, err)
	}
	return r.result, nil
}

func (r *redrive) run(ctx context.Context, cl *client.Client, topic string) (err error) {
	switch {
	case r.wanted != nil && r.group == "" && !r.dryRun:
		return errors.New("RedriveIf needs a RedriveGroup: otherwise a later call would miss the records that this one skips")
	case r.to == topic && topic != "":
		return errors.New("RedriveTo names the dead-letter topic itself: name a RetryTopic")
	case r.group == "":
		r.group = topic + "-redrive"
	}
	if r.forOneGroup() && !r.dryRun { // refuse before anything is sent
		check := redrive{to: r.to, group: r.group, dryRun: true, warned: true, result: Redriven{Sent: map[string]int{}}}
		if err := check.run(ctx, cl, topic); err != nil {
			return err
		}
	}
	if err := r.open(ctx, cl, topic); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, r.c.Close()) }()
	r.letters, err = letter.NewWriter(cl, nil)
	if err != nil {
		return err
	}
	defer r.letters.Close()
	for {
		list, err := r.c.Poll(ctx, 0)
		if err == io.EOF {
			return nil
		}
		if err == nil {
			err = r.send(ctx, list)
		}
		if err != nil {
			return err
		}
	}
}

// redriveRetention replaces the brokers' offsets.retention.minutes, so it must exceed any time that an operator relies on.
const redriveRetention = 200 * 365 * 24 * time.Hour

// open creates the consumer. It assigns the partitions manually, so it never waits for a rebalance, not even after a
// crash.
func (r *redrive) open(ctx context.Context, cl *client.Client, topic string) (err error) {
	if err := validTopic(topic); err != nil {
		return fmt.Errorf("the dead-letter topic %w", err)
	}
	r.c, err = New(cl, Group(r.group), From(Earliest), Isolation(ReadCommitted), UntilEnd(), ManualCommit(),
		KeepOffsets(redriveRetention), func(c *Config) { c.Assigned, c.readOnly = []Assignment{}, r.dryRun })
	if err != nil {
		return err
	}
	ctx, cancel := r.c.withAPITimeout(ctx)
	defer cancel()
	names := []string{topic}
	if r.to != "" {
		names = append(names, r.to) // check that it exists: a broker could auto-create a mistyped name
	}
	found, err := topics.Describe(ctx, cl, listing(names))
	for p := int32(0); p < found[topic].Partitions && err == nil; p++ {
		err = r.c.Add(Assignment{TopicPartition: TopicPartition{Topic: topic, Partition: p}})
	}
	if err != nil {
		return errors.Join(err, r.c.Close())
	}
	return nil
}

// send sends some dead letters back, and then commits them.
func (r *redrive) send(ctx context.Context, list []Record) error {
	var from []Record
	var out []producer.Record
	for _, dead := range list {
		back, ok := r.recordToSend(dead)
		if !ok || r.partitionsOf(ctx, back.Topic) == 0 {
			r.result.Skipped++
			continue
		}
		// The topic was created again with fewer partitions, so the partitioner chooses one.
		if p, _ := back.Partition(); p >= r.partitionsOf(ctx, back.Topic) {
			back = producer.Record{Topic: back.Topic, Key: back.Key, Value: back.Value, Headers: back.Headers}
		}
		if err := r.checkGroup(dead); err != nil {
			return err
		}
		from, out = append(from, dead), append(out, back)
	}
	errs := make([]error, len(out))
	if !r.dryRun {
		errs = r.letters.Write(ctx, out)
	}
	var first error
	for i, err := range errs {
		if err == nil {
			r.result.Sent[out[i].Topic]++
		} else if first == nil {
			first = fmt.Errorf("sending %s offset %d to %s: %w", from[i].TopicPartition(), from[i].Offset, out[i].Topic, err)
		}
	}
	if first != nil || r.dryRun {
		return first
	}
	return r.c.Commit(ctx)
}

// creationTime is how long the brokers get to create a missing topic by themselves.
const creationTime = 10 * time.Second

// partitionsOf returns the partition count of a topic, or zero if it does not exist any more. The producer would wait
// for such a topic, and then fail every call of Redrive at the same dead letter.
func (r *redrive) partitionsOf(ctx context.Context, topic string) int32 {
	if r.dryRun {
		return math.MaxInt32
	}
	if n, known := r.partitions[topic]; known {
		return n
	}

	waiting, cancel := context.WithTimeout(ctx, creationTime)
	defer cancel()
	_, _ = r.c.cl.AwaitTopics(waiting, topic) // the lookup decides
	found, _ := topics.Now(ctx, r.c.cl, []string{topic})
	n := int32(math.MaxInt32) // after an error, the producer reports it
	if t, known := found[topic]; known {
		n = t.Partitions
	}
	if n == 0 {
		r.c.cl.Logger().Warn("kafka consumer: Redrive skips the dead letters of a topic that does not exist; to "+
			"send them later, use a new RedriveGroup", "topic", topic)
	}
	r.partitions[topic] = n
	return n
}

// forOneGroup reports whether all dead letters must be of one group. With RedriveIf they stay for the other groups,
// because the call has a RedriveGroup of its own.
func (r *redrive) forOneGroup() bool { return r.to != "" && r.wanted == nil }

// checkGroup refuses a dead letter that the reader of the retry topic would not handle.
func (r *redrive) checkGroup(dead Record) error {
	group := letter.FailureOf(dead.Headers).Group()
	r.failedIn = cmp.Or(r.failedIn, group)
	if !r.forOneGroup() || group == "" || group == r.failedIn {
		return nil
	}
	return fmt.Errorf("the dead letters are of the groups %q and %q, but only one group reads %s: send them to their "+
		"own topics, or choose those of one group with RedriveIf (ottla redrive: --failed-in)", r.failedIn, group, r.to)
}

// recordToSend returns the record to send for a dead letter, or false to skip it.
func (r *redrive) recordToSend(dead Record) (producer.Record, bool) {
	if r.wanted != nil && !r.wanted(dead) {
		return producer.Record{}, false
	}
	back, ok := letter.Back(forLetter(&dead), r.to)
	if !ok && !r.warned {
		r.warned = true
		r.c.cl.Logger().Warn("kafka consumer: Redrive skips records that lack the header "+HeaderDeadTopic+
			", or a copy of what has failed", "topic", dead.Topic, "partition", dead.Partition, "first", dead.Offset)
	}
	return back, ok
}
