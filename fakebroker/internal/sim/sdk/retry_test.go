//go:build explore

package sdk

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/txn"
)

const (
	// Seeds above retrySeeds also draw batches, retry topics, outages of another system, and dead letters of pipelines.
	retrySeeds = 100_000

	retryDelay  = 2 * sec
	slowDelay   = 30 * sec
	retrySlack  = 8 * sec // a retry may be so late: a member may have to join the group of the retry topics
	outageCalls = 60      // so often one call of Run may call a system while it is down
)

var errDown = errors.New("the other system is down")

// withRetries adds to the program of a seed. It has a random stream of its own, so that it changes no other seed.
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
		w.locked(func() {
			r.downUntil, r.downCalls = time.Now().Add(s.For), 0
			r.decoderDown = s.How == "decoder"
		})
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

// stage is one option RetryTopic.
type stage struct {
	topic string
	delay time.Duration
}

// stages returns the retries of a group, whose topics are named after it.
func (s setup) stages(group string) []stage {
	quick, slow := stage{group + ".again", retryDelay}, stage{group + ".later", slowDelay}
	switch {
	case !s.retries():
		return nil
	case s.Stages == "rising":
		return []stage{quick, slow}
	case s.Stages == "slow":
		return []stage{slow}
	}
	return []stage{quick, quick}
}

// retryTopics returns the partitions of the retry topics of a group.
func (s setup) retryTopics(group string) (list []client.TopicPartition) {
	for _, st := range slices.Compact(s.stages(group)) {
		list = append(list, (&topic{name: st.topic, partitions: 2}).selected(step{All: true})...)
	}
	return list
}

// retryOptions come after the other options of Run.
func (r *reader) retryOptions(o *consumer.RunOptions) {
	o.BatchRecords, o.BatchWait = max(1, r.w.Batch), r.w.batchWait()
	for _, st := range r.w.stages(r.sub.group) {
		if r.w.plants("retries do not wait") {
			st.delay = ms
		}
		if r.w.plants("retries wait too long") {
			st.delay += slowDelay
		}
		consumer.Attempts(1)(o)
		consumer.RetryTopic(st.topic, st.delay)(o)
	}
}

func (s setup) batchWait() time.Duration { return cmp.Or(s.BatchWait, 300*ms) }

// due says when a failed record may come again. A record may be in a retry topic twice, so earliest is the lowest of
// all its failures.
type due struct {
	earliest time.Time
	latest   time.Time // zero unless the record waits for its next call
	inTopic  time.Time // it is in a retry topic until then, at least; zero if it may be retried in place
}

// expectRetry notes when a record that has failed is due. alone is false if its batch may be halved first. world.mu is
// held.
func (r *reader) expectRetry(s step, id int, err error, alone bool) {
	stages := r.w.stages(r.sub.group)
	if stages == nil || !s.runs() {
		return
	}
	d, now := r.sub.due[id], time.Now()
	failure, isFlaky := errors.AsType[flaky](err)
	next := now.Add(cmp.Or(failure.retryAfter, stages[0].delay))
	first := d.earliest.IsZero() // later failures may have used up the stages
	if first || next.Before(d.earliest) {
		d.earliest = next
	}
	if isFlaky && first && alone {
		d.latest = next
		if failure.retryAfter == 0 {
			d.inTopic = next
		} else if failure.retryAfter < stages[0].delay { // it may wait behind others in the topic, as the log warns
			for _, other := range r.sub.due {
				d.latest = slices.MaxFunc([]time.Time{d.latest, other.latest, other.earliest}, time.Time.Compare)
			}
		}
	}
	r.sub.due[id] = d
}

// checkDue checks that a record of a retry topic has waited. world.mu is held.
func (r *reader) checkDue(c *call, rec consumer.Record) {
	w, id := r.w, idOf(rec.Value)
	d, failed := r.sub.due[id]
	if !failed {
		return
	}
	if c.retry && !w.records[id].redriven {
		w.result.reached["check: a retry has waited"]++
		if early := time.Until(d.earliest); early > 0 {
			w.failLocked("safety: a retry comes early", "", "%v came %v before its time", w.records[id], early)
		}
	}
	d.latest, d.inTopic = time.Time{}, time.Time{}
	r.sub.due[id] = d
}

// watchRetries checks that no retry is late, while one member does nothing but run quick handlers.
func (w *world) watchRetries(r *reader) {
	free := r.way.runs() && r.way.For <= 20*ms && r.reading() && len(w.readersOf(r.sub)) == 1
	w.mu.Lock()
	defer w.mu.Unlock()
	holds := func(d *disturbance) bool { return d.step.Do != "idle" && time.Since(d.until) < stuckLimit }
	held := slices.ContainsFunc(slices.Concat(w.disturbances, w.ended), holds) || w.program.has("expire")
	if !free || held || !w.settled() || w.UntilEnd || r.lastErr != nil {
		r.freeSince = time.Time{}
		return
	}
	r.freeSince = cmp.Or(r.freeSince, time.Now())
	for id, d := range r.sub.due {
		if d.latest.IsZero() {
			continue
		}
		w.result.reached["check: a retry is in time"]++
		late := min(time.Since(d.latest), time.Since(r.freeSince), time.Since(r.began))
		if late > retrySlack+w.batchWait() && !r.sub.rewound {
			w.failLocked("progress: a retry is late", "", "%v was due %v ago", w.records[id], time.Since(d.latest))
		}
	}
}

// readRetries calls each for the records of the retry topics, and returns the end offsets.
func (w *world) readRetries(each func(*subscription, int)) map[client.TopicPartition]int64 {
	ends := map[client.TopicPartition]int64{}
	for name, s := range w.subscriptions {
		for _, tp := range w.retryTopics(name) {
			all, err := w.k.Records(tp.Topic, tp.Partition, w.expired[tp])
			w.must("read a retry topic", err)
			for _, r := range all {
				w.locked(func() { each(s, idOf(r.Value)) })
				ends[tp] = r.Offset + 1
			}
		}
	}
	return ends
}

// expire deletes the records of the retry topics, as retention does. Their groups need not handle them any more.
func (w *world) expire(s step) {
	w.endOutage()
	ends := w.readRetries(func(sub *subscription, id int) { sub.retried[id], sub.dropped[id] = true, true })
	if len(ends) > 0 && w.administer("delete retries", func(ctx context.Context, a *admin.Admin) error {
		_, err := a.DeleteRecords(ctx, ends)
		return err
	}) {
		maps.Copy(w.expired, ends)
		w.disturb(s, everyBroker, func() {})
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
		{After: 14 * sec, Do: "down", For: 7 * sec},
		{Do: "write", N: 2},
	}}
	r := run(t, p)
	require.Nil(t, r.finding)
	require.Positive(t, r.reached["check: a retry has waited"]*r.reached["check: an outage is probed"])
	for mistake, check := range map[string]string{
		"retries do not wait":    "safety: a retry comes early",
		"retries wait too long":  "progress: a retry is late",
		"an outage is a failure": "safety: an outage makes a dead letter",
	} {
		p.mistake = mistake
		found := run(t, p).finding
		require.NotNil(t, found, mistake)
		require.Equal(t, check, found.check, mistake)
	}
}
