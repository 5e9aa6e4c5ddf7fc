package service

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker/interop/releases/internal/draw"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
)

// silent keeps the other programs out of the service's log.
var silent = slog.New(slog.DiscardHandler)

// offerItems asks a producing service to send each record at its time.
func (f *fixture) offerItems() {
	defer close(f.arrivals)
	for _, it := range f.items {
		f.until(it.due)
		f.update(func() { it.offered = true })
		f.arrivals <- it
	}
}

// startUpstream writes the history, and then each live record at its time.
func (f *fixture) startUpstream() {
	ctx := context.Background()
	records := f.encodeItems()
	p := must(producer.New(f.outside, producer.DeliveryTimeout(time.Hour), producer.Linger(0)))
	must(0, p.Warm(ctx, f.topics...))
	submit := func(it *item) {
		_ = p.Submit(ctx, records[it.id], func(ack producer.Ack, err error) {
			f.update(func() {
				it.offered = err == nil
				it.partition, it.offset = ack.Partition, ack.Offset
			})
		}) // a record that is refused in an outage is never offered
	}

	history := f.items[:slices.IndexFunc(f.items, func(it *item) bool { return it.due >= 0 })]
	var tx *txn.Tx
	for _, it := range history {
		if !it.aborted {
			submit(it)
			continue
		}
		if tx == nil {
			tx = must(must(txn.New(ctx, f.outside, "upstream")).Begin(ctx))
		}
		must(0, tx.Submit(ctx, records[it.id], nil))
	}
	must(0, p.Flush(ctx))
	if tx != nil {
		must(0, tx.Flush(ctx))
		f.abort(tx)
	}
	f.drawPast(history)

	go func() {
		for _, it := range f.items[len(history):] {
			f.until(it.due)
			submit(it)
		}
	}()
}

// abort ends the transaction of the history, at once or at abortAt.
func (f *fixture) abort(tx *txn.Tx) {
	if f.abortAt == 0 {
		must(0, tx.Abort(context.Background()))
		return
	}
	time.AfterFunc(f.abortAt-f.now(), func() {
		_ = tx.Abort(context.Background()) // if a fault is in its way, the timeout aborts it
	})
}

func (f *fixture) encodeItems() []producer.Record {
	records := make([]producer.Record, len(f.items))
	for i, it := range f.items {
		r := it.record()
		if it.due < 0 {
			r.Timestamp = f.start.Add(it.due)
		}
		if it.due < 0 && it.key == nil { // it is written at once, so it would all be in one partition
			r = r.To(int32(it.id % f.partitions))
		}
		if it.tombstone {
			r.Value = nil
		} else if f.schemas != nil {
			r.Value = f.encode(it)
		}
		records[i] = r
	}
	if f.schemas != nil {
		f.drawRegistration()
	}
	return records
}

// drawPast draws what else has happened to the history before the service starts.
func (f *fixture) drawPast(history []*item) {
	if f.is("share") && f.fromLatest {
		for _, it := range history {
			it.role = unwanted
		}
	}
	if len(history) == 0 || !f.hasOffsets() {
		return
	}
	ctx := context.Background()
	past := draw.Pick("past", "none", "none", "none", "committed", "deleted")
	old := history[:len(history)/2]
	ends := map[client.TopicPartition]int64{}
	for _, it := range old {
		if past != "none" && !it.aborted {
			ends[it.topicPartition()] = max(ends[it.topicPartition()], it.offset+1)
			it.role = unwanted
		}
	}

	switch {
	case len(ends) == 0:
	case past == "deleted":
		draw.Say("Retention has deleted the older half of the history.")
		must(admin.New(f.outside).DeleteRecords(ctx, ends))
	case past == "committed":
		draw.Say("The group has committed the older half of the history.")
		offsets := map[client.TopicPartition]admin.NewOffset{}
		for tp, end := range ends {
			offsets[tp] = admin.NewOffset{Offset: end}
		}
		must(admin.New(f.outside).AlterGroupOffsets(ctx, service, offsets))
	}

	if !f.fromLatest {
		return
	}
	for _, it := range history {
		_, hasEnd := ends[it.topicPartition()]
		if past != "committed" {
			it.role = unwanted
		} else if !hasEnd && it.role == wanted {
			it.role = optional // its partition may be younger than the group
		}
	}
}

func (it *item) topicPartition() client.TopicPartition {
	return client.TopicPartition{Topic: it.topic, Partition: it.partition}
}

// readOutput notes the dead letters, and the records that the service has committed in transactions.
func (f *fixture) readOutput() {
	var topics []string
	switch {
	case f.is("Do"):
		topics = f.topics
	case f.pipes():
		topics = []string{outputTopic, deadLetterTopic}
	case f.is("Run", "RunBatches", "share"):
		topics = []string{deadLetterTopic}
	default:
		return
	}

	c := must(consumer.New(f.outside, consumer.Topics(topics...), consumer.From(consumer.Earliest),
		consumer.Isolation(consumer.ReadCommitted), consumer.MaxWait(10*time.Second)))
	for {
		records, err := c.Poll(context.Background(), 1000)
		if err != nil { // an outage
			time.Sleep(time.Second)
		}
		for _, r := range records {
			if it := f.itemOf(r.Headers); r.Topic == deadLetterTopic {
				f.settle(it, &it.dead)
			} else {
				f.settle(it, &it.handled)
			}
		}
	}
}
