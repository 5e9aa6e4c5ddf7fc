//go:build explore

package deploys

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
)

const resultPartitions = 2

// A result is an output, a dead letter or a retry record.
const (
	resultLost     = "a result is lost"
	resultRepeated = "a result is repeated"
	voidOutput     = "the output of a failed or superseded call is committed"
)

// output is a committed record of the output topic; see outputOf.
type output struct {
	partition int32
	input     int
	call      int
	index     int // among those of its call
	void      bool
	setsAside bool // the process of its call has SetAside
}

// resultCounts has the number of an input record's results in each topic.
type resultCounts map[string]int

// checkCommitted waits until the groups have committed the input, and then each retry topic.
func (w *pipelineWorld) checkCommitted(finding string) {
	ctx, cancel := context.WithTimeout(w.ctx, progressLimit)
	defer cancel()
	err := w.k.AwaitCommitted(ctx, group, inputTopic)
	for _, topic := range w.Retries {
		if err == nil {
			err = w.k.AwaitCommitted(ctx, retryGroup, topic)
		}
	}
	if err != nil {
		w.fail(finding, "%v", err)
	}
}

func (w *pipelineWorld) hasOpenTransaction(topic string) bool {
	for partition := range int32(resultPartitions) {
		o, err := w.k.Offsets(topic, partition)
		require.NoError(w.t, err)
		if o.LastStable < o.LogEnd {
			return true
		}
	}
	return false
}

// checkResults reads all results with read_committed. No pod runs.
func (w *pipelineWorld) checkResults(cl *client.Client) {
	for began := time.Now(); slices.ContainsFunc(w.resultTopics(), w.hasOpenTransaction) && sleep(w.ctx, sec); {
		if time.Since(began) > progressLimit {
			w.fail("a transaction stays open", "for %v", progressLimit)
		}
	}
	c, err := consumer.New(cl, consumer.Topics(w.resultTopics()...), consumer.From(consumer.Earliest),
		consumer.Isolation(consumer.ReadCommitted), consumer.UntilEnd())
	require.NoError(w.t, err)
	defer c.Close()

	counts := make([]resultCounts, len(w.inputs))
	for i := range counts {
		counts[i] = resultCounts{}
	}
	var outputs, letters []output
	for r, err := range c.Records(w.t.Context()) {
		require.NoError(w.t, err)
		if r.Topic == deadTopic {
			in := w.inputOf(r)
			if !in.isDead() {
				w.fail("a good record becomes a dead letter", "input %d is %s: %s", in.id, in.fate, r.Headers)
			}
			letters = append(letters, output{partition: r.Partition, input: in.id})
		}
		if r.Topic != outputTopic {
			counts[w.inputOf(r).id][r.Topic]++
			continue
		}
		o := output{partition: r.Partition}
		_, err = fmt.Sscan(string(r.Value), &o.input, &o.call, &o.index, &o.void, &o.setsAside)
		require.NoError(w.t, err)
		if o.void {
			w.fail(voidOutput, "%+v, which is %s", o, w.inputs[o.input].fate)
		}
		counts[o.input][r.Topic]++
		outputs = append(outputs, o)
	}

	w.log("%d inputs, %d calls, %d outputs", len(w.inputs), w.calls.Load(), len(outputs))
	for _, in := range w.inputs {
		w.checkCounts(in, counts[in.id])
	}
	w.checkCalls(outputs)

	wasRetried := func(o output) bool { return counts[o.input][retryTopics[0]] > 0 } // so it has lost its place
	outputs = slices.DeleteFunc(outputs, wasRetried)
	w.checkKeyOrder(outputs)
	w.checkKeyOrder(slices.DeleteFunc(letters, wasRetried))
	w.checkPartitionOrder(outputs)
}

func (w *pipelineWorld) checkCounts(in *input, got resultCounts) {
	want := w.expected(in, got[retryTopics[0]] > 0)
	for _, topic := range w.resultTopics() {
		var finding string
		switch {
		case got[topic] == want[topic]:
			continue
		case got[topic] < want[topic]:
			finding = resultLost
		case want[topic] > 0:
			finding = resultRepeated
		default:
			finding = "a record goes to the wrong topic"
		}
		w.fail(finding, "input %d of partition %d with key %q is %s %s: got %v, want %v",
			in.id, in.partition, in.key, in.fate, in.rejection, got, want)
	}
}

// expected returns the results that an input record must have. retried says whether it is in the first retry topic. That
// is open in two cases: a crash can drop the only failure of a flaky record, and a Pipe writes the dead letter at once.
func (w *pipelineWorld) expected(in *input, retried bool) resultCounts {
	want := resultCounts{}
	switch {
	case in.passed:
		return want
	case in.hasOutput():
		want[outputTopic] = in.outputs
	case in.isDead():
		want[deadTopic] = 1
	}
	switch {
	case in.fate == flaky && retried:
		want[retryTopics[0]] = 1
	case in.fate == hopeless && (retried || !in.piped.Load()):
		for _, topic := range w.Retries {
			want[topic] = 1
		}
	}
	return want
}

// checkCalls checks that the output of each record is that of one call, in its order.
func (w *pipelineWorld) checkCalls(outputs []output) {
	ofInput := map[int][]output{}
	for _, o := range outputs {
		earlier := ofInput[o.input]
		if o.index != len(earlier) || (len(earlier) > 0 && earlier[0].call != o.call) {
			w.fail("the output of a record is not that of one call", "%+v follows %+v", o, earlier)
		}
		ofInput[o.input] = append(earlier, o)
	}
}

// checkKeyOrder takes the records of one topic.
func (w *pipelineWorld) checkKeyOrder(results []output) {
	type route struct {
		key string
		to  int32
	}
	latest := map[route]int{}
	for _, o := range results {
		r := route{string(w.inputs[o.input].key), o.partition}
		if r.key != "" && o.input < latest[r] {
			w.fail("the results of a key are out of order", "%+v of key %s follows that of input %d", o, r.key, latest[r])
		}
		latest[r] = o.input
	}
}

// overtaken is in the trace of a run in which SetAside has had an effect.
const overtaken = "outputs were overtaken"

// checkPartitionOrder checks that only the output of a process with SetAside overtakes that of its input partition.
func (w *pipelineWorld) checkPartitionOrder(outputs []output) {
	type route struct{ from, to int32 }
	latest, latestInOrder := map[route]int{}, map[route]int{}
	late := 0
	for _, o := range outputs {
		r := route{w.inputs[o.input].partition, o.partition}
		if o.input < latestInOrder[r] {
			w.fail("output is out of order", "%+v follows that of input %d", o, latestInOrder[r])
		}
		if o.input < latest[r] {
			late++
		}
		latest[r] = max(latest[r], o.input)
		if !o.setsAside {
			latestInOrder[r] = o.input
		}
	}
	if late > 0 {
		w.log("%d %s", late, overtaken)
	}
}
