package harness

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/internal/days"
	"github.com/ottla-kafka/ottla/producer"
)

// ProducerWorkload returns a test for [Chaos] that sends 400 records through your producer, in 20 seconds.
//
// run is the producer, with any Go client. It connects with client.Cluster(k), or with k.Addrs and k.DialContext. For
// each id it writes one record to topic, without a transaction, and calls done with the result. The id must be part of
// the record's key, value or headers. When all records are done, ids is closed and ctx ends. run must then return.
//
// The test compares the results with the log, and fails for these records:
//
//	lost           done without an error, but not in the log
//	duplicates     in the log more than once; see AllowDuplicates
//	out of order   in its partition before a record that was sent earlier; see AnyOrder
//	failed         done with an error; see AllowErrors
//	stalled        not done, although no other record was for six minutes; see Within
func ProducerWorkload(
	topic string,
	run func(ctx context.Context, k client.ClusterSource, ids <-chan string, done func(id string, err error)) error,
	opts ...Option,
) func(context.Context, *fakebroker.Cluster) error {
	return func(ctx context.Context, k *fakebroker.Cluster) error {
		w, err := newWorkload(k, topic, opts)
		if err != nil {
			return err
		}
		ids := make(chan string, mostRecords)
		w.start(ctx, func(ctx context.Context) error {
			err := run(ctx, k, ids, w.ledger.finish)
			if ctx.Err() == nil {
				w.ledger.failTaken(len(ids), endedEarly(err))
			}
			return err
		})

		offer := func(id string) { ids <- id }
		w.feed(ctx, offer)
		w.awaitSuccess(ctx, offer)
		results := w.ledger.entries() // the end fails those that are open
		w.cancel()
		close(ids)
		return w.judge(results, producerVerdict)
	}
}

// ConsumerWorkload returns a test for [Chaos] that writes 400 records in 20 seconds, while your consumer reads them.
//
// record returns an input record that carries this id. Records without a key go to all partitions in turn, and get one
// key for each. run is the consumer, as for [EveryDay]: it calls done for each record, and returns when ctx ends. It
// must begin at the earliest offset. The test fails for these records:
//
//	lost           never done, although a later one of its partition was
//	duplicates     done more than once; a consumer group needs AllowDuplicates
//	out of order   done before an earlier one with its key; see AnyOrder
//	stalled        not done, although no other record was for six minutes; see Within
//
// The option Client configures the client that writes the records.
func ConsumerWorkload(
	record func(id string) producer.Record,
	run func(ctx context.Context, k client.ClusterSource, done func(id string)) error,
	opts ...Option,
) func(context.Context, *fakebroker.Cluster) error {
	return func(ctx context.Context, k *fakebroker.Cluster) error {
		w, err := newWorkload(k, record(recordID(0)).Topic, opts)
		if err != nil {
			return err
		}
		cl, err := client.New(append([]client.Option{client.Cluster(k), client.Logger(nil)}, w.opts.client...)...)
		if err != nil {
			return err
		}
		defer cl.Close()
		p, err := producer.New(cl, producer.DeliveryTimeout(time.Hour))
		if err != nil {
			return err
		}
		defer p.Abandon()

		done := func(id string) { w.ledger.finish(id, nil) }
		w.start(ctx, func(ctx context.Context) error { return run(ctx, k, done) })
		var written int32
		w.feed(ctx, func(id string) {
			r := record(id)
			if r.Key == nil {
				partition := written % w.partitions
				r = r.To(partition)
				r.Key = fmt.Appendf(nil, "key-%d", partition)
			}
			written++
			_ = p.Submit(ctx, r, nil) // the verdict names records that are not in the log
		})
		w.cancel()
		return w.judge(w.ledger.entries(), consumerVerdict)
	}
}

// AllowDuplicates makes a workload accept records that are written or done more than once.
func AllowDuplicates() Option { return func(s *settings) { s.duplicates = true } }

// AllowErrors makes a workload accept records that fail, as long as a later one succeeds. If the producer or consumer
// returns too early, it is started again after a second.
func AllowErrors() Option { return func(s *settings) { s.errors = true } }

// The traffic lasts as long as the faults of Chaos. More records follow only after a failure.
const (
	workloadRecords = 400
	mostRecords     = 2 * workloadRecords
)

// workload is one run of a producer or consumer.
type workload struct {
	k          *fakebroker.Cluster
	topic      string
	partitions int32
	opts       *settings
	ledger     ledger

	cancel  context.CancelFunc // ends the client's ctx
	running context.Context    // ends when the client has returned for good
	early   error              // why it has returned before its ctx ended; read it after running
}

func newWorkload(k *fakebroker.Cluster, topic string, opts []Option) (*workload, error) {
	// A client may need metadata.max.age.ms, five minutes, to recover.
	w := &workload{k: k, topic: topic, opts: options(append([]Option{Within(6 * time.Minute)}, opts...))}
	for len(k.InSync(topic, w.partitions)) > 0 {
		w.partitions++
	}
	if w.partitions == 0 {
		return nil, fmt.Errorf("the workload's topic %q does not exist: create it with fakebroker.Topic", topic)
	}
	return w, nil
}

func endedEarly(err error) error {
	return fmt.Errorf("the client has returned too early, with: %v", err)
}

// start runs the client until cancel.
func (w *workload) start(ctx context.Context, run func(context.Context) error) {
	ctx, w.cancel = context.WithCancel(ctx)
	running, ended := context.WithCancel(context.Background())
	w.running = running
	go func() { // ends with ctx
		defer ended()
		for err := run(ctx); ctx.Err() == nil; err = run(ctx) {
			if !w.opts.errors {
				w.early = endedEarly(err)
				return
			}
			w.ledger.noteRestart(err)
			if !days.Sleep(ctx, time.Second) {
				return
			}
		}
	}()
}

// awaitEnd returns an error if the client has returned too early, or does not return after cancel.
func (w *workload) awaitEnd() error {
	const limit = 3 * time.Minute
	if days.Sleep(w.running, limit) {
		return fmt.Errorf("the client has not returned %s after its ctx ended", limit)
	}
	return w.early
}

// feed makes the traffic, and waits for the client to finish it.
func (w *workload) feed(ctx context.Context, offer func(id string)) {
	for range workloadRecords {
		if !w.sleep(ctx, chaosLength/workloadRecords) {
			return
		}
		w.ledger.offer(offer)
	}
	w.awaitDone(ctx)
	w.sleep(ctx, 2*time.Second) // for late duplicates
}

// awaitDone waits while the client finishes records. It reports whether all are done.
func (w *workload) awaitDone(ctx context.Context) bool {
	for w.ledger.open() > 0 {
		if w.ledger.idle() > w.opts.within || !w.sleep(ctx, time.Second) {
			return false
		}
	}
	return true
}

// awaitSuccess offers further records while the last one fails. A producer that only fails has made no progress.
func (w *workload) awaitSuccess(ctx context.Context, offer func(id string)) {
	const pause = 5 * time.Second
	for range min(mostRecords-workloadRecords, w.opts.within/pause) {
		failing := w.opts.errors && w.awaitDone(ctx) && lastError(w.ledger.entries()) != nil
		if !failing || !w.sleep(ctx, pause) {
			return
		}
		w.ledger.offer(offer)
	}
	w.awaitDone(ctx)
}

// sleep reports whether the run continues after d.
func (w *workload) sleep(ctx context.Context, d time.Duration) bool {
	return days.Sleep(ctx, d) && w.running.Err() == nil
}

// judge waits for the client's end, and compares its results with the log.
func (w *workload) judge(results []entry, compare func([]entry, [][]stored) *verdict) error {
	ended := w.awaitEnd()
	log, err := w.readLog(len(results))
	if err != nil {
		return errors.Join(ended, err)
	}
	v := compare(results, log)
	if w.opts.errors {
		v.unrecovered = lastError(results)
	}
	if ended == nil && v.acceptable(w.opts) {
		return nil
	}
	return errors.Join(errors.New(v.String()), w.ledger.restarts(), ended)
}

// readLog returns those of the first n records that each partition has.
func (w *workload) readLog(n int) (log [][]stored, err error) {
	for p := range w.partitions {
		if err := w.awaitReplication(p); err != nil {
			return nil, err
		}
		records, err := w.k.Records(w.topic, p, 0)
		if err != nil {
			return nil, err
		}
		log = append(log, storedOf(records, n))
	}
	return log, nil
}

// awaitReplication waits until a partition has a leader whose records are all visible. An outage may still last.
func (w *workload) awaitReplication(partition int32) error {
	const limit = 3 * time.Minute
	for deadline := time.Now().Add(limit); time.Now().Before(deadline); time.Sleep(time.Second) {
		if o, err := w.k.Offsets(w.topic, partition); err == nil && o.HighWatermark == o.LogEnd {
			return nil
		}
	}
	return fmt.Errorf("the workload cannot read %s-%d: for %s it has had no leader, or records that are not replicated",
		w.topic, partition, limit)
}
