package txn

import (
	"context"
	"fmt"
	"slices"

	"github.com/ottla-kafka/ottla/client"
	clientseam "github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/producer/partition"
	"github.com/ottla-kafka/ottla/producer/seam"
	"github.com/ottla-kafka/ottla/txn/internal/writing"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// writerChecks does what a call of Send needs outside a transaction, on the caller's goroutine. Whatever fails or waits
// here affects no other call.
type writerChecks struct {
	cl   *client.Client
	cfg  *Config
	p    checkingProducer // it writes nothing, so it outlasts the sessions
	room *writerRoom

	open  context.Context // ends when Close begins
	close context.CancelFunc
}

// checkingProducer is a transactional producer, with the methods of producer/prepared.go.
type checkingProducer interface {
	Intercept(ctx context.Context, r *producer.Record) (_ *producer.Record, end func(producer.Ack, error), err error)
	Check(ctx context.Context, r *producer.Record) error
	Partitions(ctx context.Context, topic string) (int32, error)
	Place(ctx context.Context, r *producer.Record) (int32, error)
	CountFailed(topic string, n int, err error)
	Close(ctx context.Context) error
}

func newWriterChecks(cl *client.Client, cfg *Config) (*writerChecks, error) {
	p, err := seam.NewTransactional(cl, cfg.Producer, cfg.ID, seam.Hooks{Resends: true})
	if err != nil {
		return nil, err
	}
	limit := cfg.Producer.BufferMemory
	if budget := clientseam.BudgetOf(cl).Limit(); budget > 0 { // as for the output of Transform
		limit = min(limit, budget/4)
	}
	k := &writerChecks{cl: cl, cfg: cfg, p: p.(checkingProducer), room: &writerRoom{limit: limit, meter: clientseam.MeterOf(cl)}}
	k.open, k.close = context.WithCancel(context.Background())
	return k, nil
}

// recordOverhead is about what a waiting record takes beside its bytes. It also bounds the number of empty records.
const recordOverhead = 128

// admit fills c with checked copies of the records. Unless it fails, c.Bytes of the room are taken.
func (k *writerChecks) admit(ctx context.Context, c *writerCall, records []producer.Record) error {
	if k.open.Err() != nil {
		return errWriterClosed
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	c.records = slices.Clone(records)
	for i := range c.records {
		if err := k.check(ctx, c, &c.records[i]); err != nil {
			return fmt.Errorf("record %d of %d: %w", i+1, len(records), err)
		}
	}
	if most := k.cfg.Producer.BufferMemory; c.Bytes > most {
		return fmt.Errorf("%w: the %d records of the call take %d bytes, which exceeds buffer.memory %d; raise it with "+
			"txn.Producer(producer.BufferMemory)", producer.ErrRecordTooLarge, len(records), c.Bytes, most)
	}
	if err := k.awaitTopics(ctx, c.records); err != nil {
		return err
	}
	if err := k.place(ctx, c); err != nil {
		return err
	}

	if !k.room.tryTake(c.Bytes) {
		if err := k.block(ctx, func(ctx context.Context) error { return k.room.take(ctx, c.Bytes) }); err != nil {
			return err
		}
	}
	detach(c.records, c.Bytes-recordOverhead*int64(len(records)))
	return nil
}

// check passes a record through the interceptors, and adds it to c's size.
func (k *writerChecks) check(ctx context.Context, c *writerCall, r *producer.Record) error {
	changed, end, err := k.p.Intercept(ctx, r)
	if end != nil {
		c.ends = append(c.ends, end)
	}
	if err != nil {
		return err
	}
	*r = *changed
	c.Bytes += int64(sizeOf(r)) + recordOverhead
	// Without its partition, the check does not wait for the topic.
	return k.p.Check(ctx, &producer.Record{Topic: r.Topic, Key: r.Key, Value: r.Value, Headers: r.Headers})
}

// place chooses the partitions of c's records, so that it is known in advance whether they have leaders.
func (k *writerChecks) place(ctx context.Context, c *writerCall) error {
	c.Targets, c.Sizes = make([]writing.Target, len(c.records)), make([]int64, len(c.records))
	for i := range c.records {
		r := &c.records[i]
		at, err := k.p.Place(ctx, r)
		if err != nil {
			return fmt.Errorf("record %d of %d: %w", i+1, len(c.records), err)
		}
		if at != partition.Sticky {
			*r = r.To(at)
		}
		c.Targets[i], c.Sizes[i] = writing.Target{Topic: r.Topic, Partition: at}, int64(sizeOf(r))
	}
	return nil
}

// detach replaces the byte slices of records with copies, which take at most size bytes. A canceled call may return
// while its transaction still reads them.
func detach(records []producer.Record, size int64) {
	memory := make([]byte, 0, size)
	clone := func(b []byte) []byte {
		if b == nil { // null is not empty
			return nil
		}
		memory = append(memory, b...)
		return memory[len(memory)-len(b):]
	}
	for i := range records {
		r := &records[i]
		r.Key, r.Value = clone(r.Key), clone(r.Value)
		r.Headers = slices.Clone(r.Headers)
		for j, h := range r.Headers {
			r.Headers[j].Value = clone(h.Value)
		}
	}
}

// awaitTopics waits until the topics of the records exist. Inside a transaction, that would hold up all calls.
func (k *writerChecks) awaitTopics(ctx context.Context, records []producer.Record) error {
	for i := range records {
		topic := records[i].Topic
		_, err := k.p.Partitions(ctx, topic)
		if err == nil && k.isGone(topic) { // the producer remembers a topic that it has seen
			err = k.block(ctx, func(ctx context.Context) error {
				_, err := k.cl.AwaitTopics(ctx, topic)
				return err
			})
		}
		if err != nil && k.open.Err() != nil {
			return errWriterClosed
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// isGone reports whether the metadata says that a topic was deleted, or that the principal may no longer see it.
func (k *writerChecks) isGone(topic string) bool {
	t := k.cl.Topology().Topic(topic)
	return t != nil && (t.Err == errcode.UnknownTopicOrPartition || t.Err == errcode.TopicAuthorizationFailed)
}

// lacksLeader reports whether the metadata has the target's partition without a leader, or lacks it, as after its topic
// was created again with fewer. If any partition will do, the producer avoids such a one by itself.
func (k *writerChecks) lacksLeader(to writing.Target) bool {
	t := k.cl.Topology().Topic(to.Topic)
	if t == nil || to.Partition < 0 {
		return false
	}
	if p := t.Partition(to.Partition); p != nil {
		return p.Leader < 0
	}
	return t.Err == errcode.None
}

// block calls wait with a ctx that also ends after max.block.ms, and with Close.
func (k *writerChecks) block(ctx context.Context, wait func(context.Context) error) error {
	limit := k.cfg.Producer.MaxBlock
	ctx, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("%w after max.block.ms (%s)", client.ErrTimeout, limit))
	defer cancel()
	defer context.AfterFunc(k.open, cancel)()
	err := wait(ctx)
	if err != nil && k.open.Err() != nil {
		return errWriterClosed
	}
	return err
}

// finish reports the result of a call to the interceptors, the metrics and the log.
func (k *writerChecks) finish(c *writerCall, records []producer.Record, err error) {
	if err != nil {
		counts := map[string]int{}
		for i := range records {
			counts[records[i].Topic]++
		}
		for topic, n := range counts {
			k.p.CountFailed(topic, n, err)
		}
	}
	for i, end := range c.ends {
		var ack producer.Ack
		if err == nil {
			ack = c.acks[i]
		}
		end(ack, err)
	}
}

// shutDown fails the calls that wait here, and all later ones.
func (k *writerChecks) shutDown() error {
	k.close()
	return k.p.Close(context.Background()) // at once: it has no records
}
