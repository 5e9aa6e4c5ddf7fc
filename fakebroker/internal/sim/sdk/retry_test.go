//go:build explore

package sdk

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/txn"
)

const (
	// Seeds above retrySeeds also draw batches, retry topics, outages of another system, and dead letters of pipelines.
	retrySeeds  = 100_000
	retrySample = 10 // of those, in the default run

	retryDelay  = 2 * sec
	retrySuffix = ".again" // a group's retry topic is named after it
	outageCalls = 60       // so often one call of Run may call a system while it is down
)

var errDown = errors.New("the other system is down")

// downAction is not in the table of actions, because a longer table would change the programs of all seeds.
var downAction = action{name: "down", do: (*world).down}

// withRetries adds to the program of a seed. It has a random stream of its own, for the same reason.
func (p program) withRetries(seed uint64) program {
	if seed <= retrySeeds {
		return p
	}
	d, s := dice{Rand: rand.New(rand.NewPCG(seed, 2))}, &p.Setup
	s.RetryTopic, s.Batch, s.Named, s.PipeLetters = s.commits() && d.oneIn(2), pick(d, 1, 3, 8), d.oneIn(2), !d.oneIn(3)
	s.PipeLetters = s.PipeLetters && !p.hasLarge() // a dead letter above max.request.size ends a pipeline
	var steps []step
	for _, st := range p.Steps {
		if st.Do == "read" && s.commits() && !strings.HasPrefix(st.How, "Pipe") && !d.oneIn(4) {
			st.How = pick(d, "Run", "RunBatches", "RunBatches")
		}
		steps = append(steps, st)
		if st.Do != "read" && !d.oneIn(4) {
			continue
		}
		more := step{Do: pick(d, "down", "fail", "fail"), Who: st.Who, After: pick(d, 0, 0, 300*ms)}
		if more.Do == "down" {
			d.lasts(&more)
		} else {
			more.N, more.For = pick(d, 1, 3, 8), pick(d, 0, 0, 0, 5*sec, 12*sec) // For is the Retry-After
		}
		steps = append(steps, more)
		if d.oneIn(2) {
			steps = append(steps, step{Do: "write", All: true, N: pick(d, 1, 3, 12), Poison: d.oneIn(4)})
		}
	}
	p.Steps = steps
	return p
}

// down lets handlers report an outage.
func (w *world) down(s step) {
	if r := w.reader(s.Who); r != nil {
		w.locked(func() { r.downUntil, r.downCalls = time.Now().Add(s.For), 0 })
		w.disturb(s, noBroker, func() {})
	}
}

// foundDown is the error of a handler in an outage. world.mu is held.
func (r *reader) foundDown(s step) error {
	r.w.result.reached["check: an outage is probed"]++
	if r.downCalls++; r.downCalls > outageCalls && slices.Contains([]string{"Run", "RunBatches", "Pipe", "PipeBatches"}, s.How) {
		r.w.failLocked("bounds: calls to a system that is down", s.How, "%d calls", r.downCalls)
	}
	if r.w.plants("an outage is a failure") {
		return errDown
	}
	return consumer.Unavailable(errDown)
}

// retryOptions come after the other options of Run.
func (r *reader) retryOptions(o *consumer.RunOptions) {
	o.BatchRecords, o.BatchWait = max(1, r.w.Batch), 300*ms
	if r.w.retries() {
		retry := consumer.RetryTopic(r.sub.group+retrySuffix, retryDelay)
		if r.w.plants("retries do not wait") {
			retry = consumer.RetryTopic(r.sub.group+retrySuffix, ms)
		}
		for _, f := range []consumer.RunOption{consumer.Attempts(1), retry, retry} {
			f(o)
		}
	}
}

// batchHandler writes one record after the other. So some are written when it fails, as in a system without transactions.
func (r *reader) batchHandler(ctx context.Context, s step, batch []consumer.Record) error {
	if len(batch) == 0 || len(batch) > max(1, r.w.Batch) {
		r.w.fail("bounds: the size of a batch", "", "%d records, with BatchRecords %d", len(batch), r.w.Batch)
	}
	failed, open := consumer.BatchErrors{}, map[string]error{}
	for i, rec := range batch {
		key := rec.TopicPartition().String() + string(rec.Key)
		err := open[key] // behind a failed record with its key, a record would be out of order
		if err == nil {
			err = r.runHandler(ctx, s, rec)
		}
		if err != nil && (!r.w.Named || consumer.IsUnavailable(err)) {
			return err
		}
		if failed[i] = err; !errors.Is(err, errPoison) {
			open[key] = err
		}
	}
	return failed
}

// offered notes when Run or RunBatches first gave records to a handler.
func (r *reader) offered(list ...consumer.Record) {
	r.w.mu.Lock()
	defer r.w.mu.Unlock()
	for _, rec := range list {
		if id := idOf(rec.Value); r.sub.offered[id].IsZero() {
			r.sub.offered[id] = time.Now()
		}
	}
}

// checkDue checks that a record of a retry topic has waited. The first call counts, because a record may be there twice.
func (r *reader) checkDue(ctx context.Context, rec consumer.Record) {
	w := r.w
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.retries() || consumer.Attempt(ctx) == 1 {
		return
	}
	w.result.reached["check: a retry has waited"]++
	if waited := time.Since(r.sub.offered[idOf(rec.Value)]); waited < retryDelay {
		w.failLocked("safety: a retry comes early", "", "%v@%d came again after %v", rec.TopicPartition(), rec.Offset, waited)
	}
}

// readRetries marks the records that have been in a retry topic. They are out of order.
func (w *world) readRetries() {
	for name, s := range w.subscriptions {
		if !w.retries() {
			return
		}
		for partition := range int32(2) {
			all, err := w.k.Records(name+retrySuffix, partition, 0)
			w.must("read a retry topic", err)
			for _, r := range all {
				w.locked(func() { s.retried[idOf(r.Value)] = true })
			}
		}
	}
}

func (r *reader) pipeOptions() []txn.PipeOption {
	opts := []txn.PipeOption{txn.Grace(5 * time.Second)}
	if r.w.pipeLetters() {
		opts = append(opts, txn.DeadLetter(deadTopic), txn.Attempts(3))
	}
	return opts
}

// checkPipeLetters reads the dead letters as a careful program does. A letter that was aborted does not make its record done.
func (w *world) checkPipeLetters(output map[string][]int64) {
	if !w.pipeLetters() || !w.program.transacts() {
		return
	}
	letters := map[string]int{}
	w.must("read the committed dead letters", w.asOperator(time.Minute, func(ctx context.Context, cl *client.Client) error {
		c, err := consumer.New(cl, consumer.Topics(deadTopic), consumer.From(consumer.Earliest), consumer.UntilEnd(),
			consumer.Isolation(consumer.ReadCommitted))
		if err != nil {
			return err
		}
		for r, err := range c.Records(ctx) {
			if err != nil {
				return err
			}
			letters[w.subscriptions[string(r.Headers.Get(consumer.HeaderDeadGroup))].outputOf(w.records[idOf(r.Value)])]++
		}
		return nil
	}))
	onlyPipes := !slices.ContainsFunc(w.program.Steps, func(s step) bool { return s.Do == "read" && !strings.HasPrefix(s.How, "Pipe") })
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, s := range w.subscriptions {
		for id := range s.dead {
			in := w.records[id]
			n := letters[s.outputOf(in)]
			w.result.reached["check: a dead letter is committed"]++
			if n == 0 && s.first[id] == 0 && in.offset >= 0 && slices.Contains(w.input.logs[in.partition], in) && w.owes(s, in) {
				w.failLocked("safety: a pipeline loses a dead letter", "", "that of %v was aborted", in)
			} else if n += len(output[s.outputOf(in)]); n > 1 && onlyPipes && !s.rewound {
				w.failLocked("safety: a pipeline writes twice", "dead letter", "%v has %d dead letters and outputs", in, n)
			}
		}
	}
}

func TestMistakesOfRetriesAreFound(t *testing.T) {
	p := program{Setup: setup{Group: "classic", RetryTopic: true, DeadLetter: true, Batch: 3, Named: true}, Steps: []step{
		{Do: "read", How: "RunBatches"},
		{Do: "fail", N: 1},
		{Do: "write", N: 2},
		{After: 4 * sec, Do: "down", For: 7 * sec},
		{Do: "write", N: 2},
	}}
	r := run(t, p)
	require.Nil(t, r.finding)
	require.Positive(t, r.reached["check: a retry has waited"]*r.reached["check: an outage is probed"])
	for mistake, check := range map[string]string{
		"retries do not wait":    "safety: a retry comes early",
		"an outage is a failure": "safety: an outage makes a dead letter",
	} {
		p.mistake = mistake
		found := run(t, p).finding
		require.NotNil(t, found, mistake)
		require.Equal(t, check, found.check, mistake)
	}
}
