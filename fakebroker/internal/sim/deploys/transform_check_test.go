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
	var outputs []output
	for r, err := range c.Records(w.t.Context()) {
		require.NoError(w.t, err)
		if r.Topic != outputTopic {
			counts[w.inputOf(r).id][r.Topic]++
			continue
		}
		o := output{partition: r.Partition}
		_, err = fmt.Sscan(string(r.Value), &o.input, &o.call, &o.index, &o.void)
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
	w.checkOrder(outputs, counts)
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
		w.fail(finding, "input %d of partition %d is %s: got %v, want %v", in.id, in.partition, in.fate, got, want)
	}
}

// expected returns the results that an input record must have. retried says whether it is in the first retry topic. That
// is open in two cases: a crash can drop the only failure of a flaky record, and a Pipe writes the dead letter at once.
func (w *pipelineWorld) expected(in *input, retried bool) resultCounts {
	want := resultCounts{}
	switch {
	case in.fate.hasOutput():
		want[outputTopic] = in.outputs
	case in.fate.isDead():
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

// checkOrder checks that the output of each input partition, and so of each key, has the order of its input. A record
// that has been in a retry topic has lost its place.
func (w *pipelineWorld) checkOrder(outputs []output, counts []resultCounts) {
	type route struct{ from, to int32 }
	latest, ofInput := map[route]int{}, map[int][]output{}
	for _, o := range outputs {
		earlier := ofInput[o.input]
		if o.index != len(earlier) || (len(earlier) > 0 && earlier[0].call != o.call) {
			w.fail("the output of a record is not that of one call", "%+v follows %+v", o, earlier)
		}
		ofInput[o.input] = append(earlier, o)

		if counts[o.input][retryTopics[0]] > 0 {
			continue
		}
		r := route{w.inputs[o.input].partition, o.partition}
		if o.input < latest[r] {
			w.fail("output is out of order", "%+v follows that of input %d", o, latest[r])
		}
		latest[r] = o.input
	}
}
