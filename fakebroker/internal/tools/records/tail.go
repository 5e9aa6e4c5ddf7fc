package records

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
)

// TailRows is the most records in an Update. The page keeps the same number, so its rows never have a gap.
const TailRows = 200

// Tail reads new records as they arrive. It has its own client, so a stalled browser delays no other page.
type Tail struct {
	source   Source
	consumer *consumer.Consumer
	filter   Filter
	at       Cursor
}

// Update is the result of Tail.Next.
type Update struct {
	Count   int      // how many records matched
	Records []Record // the last of them, newest first
	Cursor  Cursor   // where another Tail would continue
}

// Tail starts to read at the cursor of a query.
func (s Source) Tail(q Query) (*Tail, error) {
	own, err := client.New(func(c *client.Config) { *c = s.Client.Config() })
	if err != nil {
		return nil, err
	}
	opts := []consumer.Option{consumer.From(consumer.Nearest), consumer.Isolation(q.Isolation),
		consumer.OnTopicReplaced(consumer.ReplacedStop), consumer.MaxBytes(4 << 20), consumer.MaxWait(200 * time.Millisecond)}
	for _, p := range q.Partitions {
		opts = append(opts, consumer.AssignAt(q.Topic, p, consumer.AtOffset(q.Cursor[p])))
	}
	c, err := consumer.New(own, opts...)
	if err != nil {
		return nil, errors.Join(err, own.Close())
	}
	return &Tail{s, c, q.Filter, slices.Clone(q.Cursor)}, nil
}

// Next returns the records that arrive within d. After an error in one partition, the next call continues with the
// others.
func (t *Tail) Next(ctx context.Context, d time.Duration) (update Update, err error) {
	limited, cancel := context.WithTimeout(ctx, d)
	defer cancel()
	var last []Record
	for err == nil && limited.Err() == nil {
		var polled []consumer.Record
		polled, err = t.consumer.Poll(limited, 5000)
		for i, raw := range polled {
			t.at[raw.Partition] = raw.Offset + 1
			if len(t.filter) == 0 && i < len(polled)-TailRows {
				update.Count++
			} else if r := t.source.Decode(ctx, raw); t.filter.Matches(&r) {
				update.Count, last = update.Count+1, newest(append(last, r.Within(InList)), TailRows)
			}
		}
	}
	if errors.Is(err, context.Cause(limited)) {
		err = nil
	}
	lists := make([][]Record, len(t.at))
	for _, r := range slices.Backward(last) {
		lists[r.Partition] = append(lists[r.Partition], r)
	}
	update.Records, update.Cursor = merge(lists, TailRows, false, func(int) bool { return false }), slices.Clone(t.at)
	return update, err
}

// Stop closes the connections. A tail has nothing to save, so it waits for no broker.
func (t *Tail) Stop() {
	ctx, cancel := context.WithTimeout(context.Background(), 100*time.Millisecond)
	defer cancel()
	_ = t.consumer.Shutdown(ctx)
	_ = t.consumer.Client().Shutdown(ctx)
}
