package harness

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
)

// pollInterval is the pause between two checks while waiting for the cluster.
const pollInterval = 50 * time.Millisecond

// topicReader reads all partitions of a topic.
type topicReader struct {
	cl    *client.Client
	topic string
	parts []consumer.TopicPartition
}

// newTopicReader looks up a topic, and fails if it does not exist. It must not create the topic: a misspelt name would
// then pass the check as an empty topic.
func newTopicReader(ctx context.Context, cl *client.Client, topic string) (*topicReader, error) {
	rows, err := admin.New(cl).DescribeTopics(ctx, topic)
	if err != nil {
		return nil, err
	}
	t := &topicReader{cl: cl, topic: topic}
	for _, p := range rows[0].Partitions {
		t.parts = append(t.parts, consumer.TopicPartition{Topic: topic, Partition: p.ID})
	}
	return t, nil
}

// ends returns the end of each partition: admin.LastStable for readers with read_committed, admin.Latest for others.
func (t *topicReader) ends(ctx context.Context, spec admin.Where) (map[consumer.TopicPartition]int64, error) {
	rows, err := admin.New(t.cl).ListOffsets(ctx, spec, t.parts...)
	if err != nil {
		return nil, err
	}
	ends := map[consumer.TopicPartition]int64{}
	for _, r := range rows {
		ends[r.TopicPartition] = r.Offset
	}
	return ends, nil
}

// read calls each for every record that a read_committed consumer can see now, in order within each partition.
func (t *topicReader) read(ctx context.Context, each func(consumer.Record)) error {
	// It reads only existing records, so a fetch need not wait.
	c, err := consumer.New(t.cl, consumer.Topics(t.topic), consumer.From(consumer.Earliest), consumer.Isolation(consumer.ReadCommitted),
		consumer.UntilEnd(), consumer.FailFast(), consumer.MaxWait(10*time.Millisecond))
	if err != nil {
		return err
	}
	defer c.Close()
	for r, err := range c.Records(ctx) {
		if err != nil {
			return fmt.Errorf("read %s: %w", t.topic, err)
		}
		each(r)
	}
	return nil
}

// checkOpen waits until no transaction is open in the topic, and names those that stay.
func (t *topicReader) checkOpen(ctx context.Context, r *Result, deadline time.Time) error {
	for {
		stable, err := t.ends(ctx, admin.LastStable)
		if err != nil {
			return err
		}
		high, err := t.ends(ctx, admin.Latest)
		if err != nil {
			return err
		}
		var open []consumer.TopicPartition
		for _, tp := range t.parts {
			if stable[tp] < high[tp] {
				open = append(open, tp)
			}
		}
		if len(open) > 0 && time.Now().Before(deadline) {
			time.Sleep(pollInterval)
			continue
		}
		for _, tp := range open {
			r.finding(&r.Open, "open transaction: %s is stable up to offset %d only, its high watermark is %d%s", tp, stable[tp], high[tp], t.openedBy(ctx, tp))
		}
		return nil
	}
}

// openedBy names the producers with open transactions in a partition. That needs Kafka 2.8 or later.
func (t *topicReader) openedBy(ctx context.Context, tp consumer.TopicPartition) string {
	rows, err := admin.New(t.cl).DescribeProducers(ctx, tp)
	if err != nil || len(rows) == 0 {
		return ""
	}
	var names []string
	for _, p := range rows[0].Producers {
		if p.Open() {
			names = append(names, fmt.Sprintf("producer %d epoch %d since offset %d", p.ID, p.Epoch, p.TxnStart))
		}
	}
	if names == nil {
		return ""
	}
	return ": " + strings.Join(names, ", ")
}

// checkGroup waits until the group has committed all records in seen, and reports the partitions where it has not.
func (t *topicReader) checkGroup(ctx context.Context, r *Result, group string, seen *inputs, deadline time.Time) error {
	for {
		rows, err := admin.New(t.cl).ListGroupOffsetsNow(ctx, group, t.parts...)
		if err != nil {
			return err
		}
		committed := map[int32]int64{}
		for _, row := range rows {
			committed[row.Partition] = row.Offset
		}
		r.Left = seen.left(committed)
		if r.Left > 0 && time.Now().Before(deadline) {
			time.Sleep(pollInterval)
			continue
		}
		for _, p := range seen.partitions() {
			if at, last := committed[p], seen.last[p]; at <= last {
				r.findings = append(r.findings,
					fmt.Sprintf("group %q has committed %s-%d up to offset %d, there are records up to %d", group, t.topic, p, at, last))
			}
		}
		return nil
	}
}
