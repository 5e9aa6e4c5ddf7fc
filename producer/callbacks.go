package producer

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/producer/internal/machine"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// batchResult is the result that the callbacks of a batch receive.
type batchResult struct {
	base     int64 // offset of the first record; -1 if unknown
	appended int64 // LogAppendTime in ms; -1 if the records keep their timestamps
	err      error // of the entries that are not refused
}

// completeBatch stores the final result in the batch, updates the metrics, and queues the callbacks.
func (l *loop) completeBatch(v *machine.Verdict) {
	b := batchOf(v.Batch)
	p := l.p
	b.completed = true
	if len(b.Dropped) > 0 {
		b.setLedger(b.Subset(b.opened, everyEntry))
	}
	for _, w := range b.Waiters {
		w.Send.batch = nil // the callback goroutine may recycle b at any time now
	}
	b.part.queued.Store(int32(b.part.m.Queued()))
	b.result = batchResult{base: v.Result.BaseOffset, appended: v.Result.AppendTime}
	if v.Outcome == machine.Acked {
		records, bytes := int64(b.Entries.Len()-len(b.Refused)), int64(v.Batch.Size)
		p.meter.SentRecords.Add(records)
		p.meter.SentBytes.Add(bytes)
		b.part.topic.meter.SentRecords.Add(records)
		b.part.topic.meter.SentBytes.Add(bytes)
		b.part.trouble, b.part.refusals = trouble{}, trouble{}
		b.part.stall.moved = true
		if p.txnID != nil {
			p.written.add(b)
		}
		p.reportBatch(b)
	} else {
		l.failBatch(b, v)
	}
	p.callbacks.add(b)
}

// reportBatch passes an acknowledged batch to the functions of client.OnBatch.
func (p *Producer) reportBatch(b *batch) {
	if len(p.onBatch) == 0 {
		return
	}
	e := client.BatchEvent{
		Role: "producer", Topic: b.part.topic.name, Partition: b.part.index, Records: int(b.m.Count),
		Bytes: b.m.Size, UncompressedBytes: b.plainSize, Compression: string(p.cfg.Compression),
	}
	for _, f := range p.onBatch {
		f(e)
	}
}

// failBatch gives each entry of a batch an error, unless it has one.
func (l *loop) failBatch(b *batch, v *machine.Verdict) {
	single, whole := l.p.buildErrors(b, v)
	b.result = batchResult{base: -1, appended: -1, err: whole}
	failed := &b.ledger
	if len(b.Refused) > 0 { // those are counted already
		failed = new(b.Subset(b.opened, func(i int) bool { return !b.IsRefused(i) }))
	}
	cause := whole
	if len(single) > 0 {
		for i, entry := range b.EntryOfEachRecord() {
			if err := single[int32(i)]; err != nil && entry != noEntry {
				b.Refuse(entry, err)
				cause = err // more specific than the error of the other records
			}
		}
	}
	l.noteFailure(b.part, failed, v, cause)
}

// buildErrors returns the errors for individual records that the broker named, and one error for all other records of
// the batch.
func (p *Producer) buildErrors(b *batch, v *machine.Verdict) (single map[int32]error, whole error) {
	cause := v.Err
	details := v.Result.Complaint
	if details == nil {
		details = &machine.Complaint{}
	}
	if v.Code != errcode.None {
		cause = v.Code
		if details.Message != "" {
			cause = fmt.Errorf("%w: %s", v.Code, details.Message)
		}
	}
	hint := ""
	if v.Expired && b.part.m.Leader() < 0 {
		hint = "metadata names no leader of the partition: the brokers that hold its replicas are down, or the topic was deleted"
	}
	unsent := errors.Is(cause, errRevoked) // that is no failed attempt
	switch {
	case errors.Is(cause, ErrStopped):
		cause = p.whyStopped()
	case v.Expired && (cause == nil || unsent):
		cause = fmt.Errorf("%w (%s): no request could be sent", ErrDeliveryTimeout, p.cfg.DeliveryTimeout)
		cause = seam.Explain(p.cl, cause, b.part.wait(b.part.trouble.err))
	case cause == p.loop.aborted || (unsent && errors.Is(cause, ErrClosed)):
		cause = seam.Explain(p.cl, p.loop.aborted, b.part.wait(b.part.trouble.err))
	case v.Expired:
		cause = fmt.Errorf("%w (%s), last attempt: %w", ErrDeliveryTimeout, p.cfg.DeliveryTimeout, cause)
	case v.Code == errcode.RecordListTooLarge:
		hint = fmt.Sprintf("the batch of %d record(s) has %d bytes; raise segment.bytes of the topic",
			v.Batch.Count, v.Batch.Size)
	case v.Code == errcode.MessageTooLarge:
		hint = fmt.Sprintf("the batch of %d record(s) has %d bytes; raise max.message.bytes of the topic (message.max.bytes of the broker)",
			v.Batch.Count, v.Batch.Size)
	case v.Code == errcode.UnsupportedForMessageFormat && p.cfg.Compression != None:
		hint = fmt.Sprintf("the broker may not accept compression.type=%s (producer.Compression); "+
			"Azure Event Hubs accepts only gzip, and its Standard tier only none", p.cfg.Compression)
	case v.Code == errcode.PolicyViolation:
		hint = "Azure Event Hubs says this when a producer was throttled for too long: " +
			"set request.timeout.ms=60000 (producer.Config.RequestTimeout), send less, or raise the throughput of the namespace"
	case v.Code == errcode.TopicAuthorizationFailed:
		hint = "the principal needs Write on the topic"
	case errors.Is(cause, errcode.ClusterAuthorizationFailed): // from InitProducerId
		hint = "the principal needs Write on the topic, and with brokers before 2.8 IdempotentWrite on the cluster; " +
			"Amazon MSK with IAM needs kafka-cluster:WriteDataIdempotently on the cluster; " +
			"or set enable.idempotence=false (producer.Idempotent)"
	}
	wrap := func(err error) error {
		op := &client.OpError{
			Op: "Produce", Topic: b.part.topic.name, Partition: b.part.index,
			Attempts: v.Batch.Attempts, Elapsed: time.Since(b.opened), Hint: hint, Err: err,
		}
		if id := b.part.m.Leader(); id >= 0 && v.Batch.Attempts > 0 {
			op.Broker = p.cl.BrokerName(id)
		}
		return failed(v.Outcome, op)
	}
	if len(details.Records) == 0 {
		return nil, wrap(cause)
	}
	single = make(map[int32]error, len(details.Records))
	for _, e := range details.Records {
		single[e.Index] = wrap(&RecordError{Message: e.Message, Err: v.Code})
	}
	return single, wrap(&RecordError{Other: true, Message: details.Message, Err: v.Code})
}

// callbackQueue runs callbacks in the order in which batches complete. It has its own goroutine, so a slow callback
// delays neither a connection nor the loop. A batch's memory is normally free before its callbacks run, so they may
// call Submit.
//
// The queue is bounded by backpressure. Above limit records, batches keep their memory until their callbacks have run,
// and buffer.memory blocks Submit. A callback that calls Submit may then wait for max.block.ms.
type callbackQueue struct {
	p       *Producer
	limit   int64
	pending atomic.Int64 // records in the queue

	mu      sync.Mutex
	queue   []*batch
	busy    bool // the goroutine is running callbacks
	wake    chan struct{}
	stopped bool
	gone    chan struct{} // closed when the goroutine ends
}

// maxPendingCallbacks is how many records may wait for their callbacks before they hold on to buffer memory.
const maxPendingCallbacks = 1 << 20

func (t *callbackQueue) overLimit() bool { return t.pending.Load() > t.limit }

// add queues the callbacks of a batch. If the batch has only to wake calls of Send and the queue is idle, add does that
// itself, which saves a goroutine switch.
func (t *callbackQueue) add(b *batch) {
	t.mu.Lock()
	if b.Async == 0 && len(t.p.cfg.Interceptors) == 0 && len(t.queue) == 0 && !t.busy {
		t.mu.Unlock()
		t.p.runCallbacks(b)
		return
	}
	t.queue = append(t.queue, b)
	t.pending.Add(int64(b.Entries.Len()))
	t.mu.Unlock()
	t.signal()
}

func (t *callbackQueue) signal() {
	select {
	case t.wake <- struct{}{}:
	default:
	}
}

// main runs callbacks until stop was called and the queue is empty.
func (t *callbackQueue) main() {
	defer close(t.gone)
	var taken []*batch
	for {
		t.mu.Lock()
		taken, t.queue = t.queue, taken[:0]
		t.busy = len(taken) > 0
		stopped := t.stopped
		t.mu.Unlock()
		for _, b := range taken {
			n := b.Entries.Len()
			t.p.runCallbacks(b)
			t.pending.Add(int64(-n))
		}
		clear(taken)
		if len(taken) > 0 {
			continue
		}
		if stopped {
			return
		}
		<-t.wake
	}
}

func (t *callbackQueue) stop() {
	t.mu.Lock()
	t.stopped = true
	t.mu.Unlock()
	t.signal()
}

// runCallbacks calls the interceptors and the callback of each record, and then releases the batch.
func (p *Producer) runCallbacks(b *batch) {
	c := &b.result
	ack := Ack{Topic: b.part.topic.name, Partition: b.part.index, Offset: -1}
	plain := len(b.Intercepted) == 0 && b.Refused == nil
	base := c.base + int64(b.Silent) // plus the index of an entry is its offset
	for i := range b.Entries.Runs() {
		run := b.Entries.Run(i)
		if run.Done == nil && plain {
			continue
		}
		if c.appended >= 0 {
			run.Timestamp = c.appended
		}
		ack.Timestamp = time.UnixMilli(run.Timestamp)
		for at := run.First; at < run.End; at++ {
			if c.base >= 0 {
				ack.Offset = base + int64(at)
			}
			if plain {
				run.Done(ack, c.err)
				continue
			}
			err := c.err
			if b.IsRefused(at) {
				err = b.Refused[int32(at)]
				ack.Offset = -1
				base--
			}
			if len(b.Intercepted) > 0 {
				p.notifyInterceptors(b.Intercepted[at], ack, err)
			}
			if run.Done != nil {
				run.Done(ack, err)
			}
		}
	}
	if b.releaseLate {
		b.dropBuffer(p.mem)
		p.unref(b)
	}
	p.unfinished.remove(&b.place)
	p.unref(b)
}
