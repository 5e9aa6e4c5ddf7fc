//go:build explore

package deploys

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
)

const (
	inputTopic      = "orders"
	inputPartitions = 3
	outputTopic     = "invoices"
	deadTopic       = "orders-dead"
	retryGroup      = group + "-retry"
)

// pipelineWorld is one run of a pipeline.
type pipelineWorld struct {
	pipeline
	scene
	calls     atomic.Int64  // of all handlers
	disturbed []atomic.Bool // for each pod: something has happened that can end its session
	recovered atomic.Bool   // no key is down any more

	// Only the goroutine of runPipeline uses these.
	dice     dice
	waitDice dice
	writer   *producer.Producer
	pods     []*process
	started  int

	inputs []*input // mu protects the slice
}

// runPipeline carries out a pipeline, and returns its first finding, or "".
func runPipeline(t *testing.T, p pipeline) (finding, trace string) {
	w := &pipelineWorld{pipeline: p, dice: dice{rand.New(rand.NewPCG(p.Seed, 3))}, waitDice: dice{rand.New(rand.NewPCG(p.Seed, 5))},
		pods: make([]*process, p.Pods), disturbed: make([]atomic.Bool, p.Pods)}
	synctest.Test(t, func(t *testing.T) {
		w.begin(t)
		defer w.cancel()
		w.startCluster()
		cl := w.newClient("writer")
		defer cl.Close()
		var err error
		w.writer, err = producer.New(cl)
		require.NoError(t, err)

		if p.AfterRun {
			w.runFirst()
		}
		for i, r := range p.Releases {
			w.log("release %d", i)
			w.rollOut(r)
			for _, trouble := range r.Troubles {
				w.inject(trouble)
			}
		}
		w.write()
		w.recovered.Store(true)
		w.checkCommitted("the lag stays")
		w.stopAll(false)
		w.checkCommitted("a stop moves an offset back")
		w.checkResults(cl)
	})
	return w.finding, w.trace.String()
}

func (w *pipelineWorld) startCluster() {
	opts := []fakebroker.Option{brokerProperties(), fakebroker.Feature("transaction.version", w.Version),
		fakebroker.Config("transaction.state.log.num.partitions", "1"), fakebroker.Topic(inputTopic, inputPartitions)}
	for _, topic := range w.resultTopics() {
		spec := fakebroker.TopicSpec{Name: topic, Partitions: resultPartitions}
		if topic == outputTopic && w.Rejects {
			spec.Configs = strictConfigs
		}
		opts = append(opts, fakebroker.TopicWith(spec))
	}
	if w.ListRoom > 0 {
		opts = append(opts, fakebroker.Config("offset.metadata.max.bytes", strconv.Itoa(w.ListRoom)))
	}
	w.k = fakebroker.Start(w.t, opts...)
	if w.Latency > 0 {
		w.k.Net().Delay(w.Latency, fakebroker.Clients)
	}
}

func (p pipeline) resultTopics() []string {
	return slices.Concat([]string{outputTopic, deadTopic}, p.Retries)
}

// write adds some input.
func (w *pipelineWorld) write() {
	for range pick(w.dice, 6, 12, 30) {
		in := w.dice.input(w.Middleware)
		in.key = fmt.Appendf(nil, "%d-%d", in.partition, w.dice.IntN(3))
		w.drawObstacles(in)
		w.locked(func() {
			in.id = len(w.inputs)
			w.inputs = append(w.inputs, in)
		})
		r := producer.Record{Topic: inputTopic, Key: in.key, Value: []byte(strconv.Itoa(in.id))}
		require.NoError(w.t, w.writer.Submit(w.t.Context(), r.To(in.partition), nil))
	}
	require.NoError(w.t, w.writer.Flush(w.t.Context()))
}

// inputOf takes an input record, a retry record or a dead letter.
func (w *pipelineWorld) inputOf(r consumer.Record) (in *input) {
	id, err := strconv.Atoi(string(r.Value))
	require.NoError(w.t, err)
	w.locked(func() { in = w.inputs[id] })
	return in
}

// rollOut replaces the pods while they have records in progress.
func (w *pipelineWorld) rollOut(r pipelineRelease) {
	for pod := range w.pods {
		w.write()
		sleep(w.ctx, pick(w.dice, 5*ms, 30*ms, 150*ms))
		if pod == 0 && (r.Rollout == "stop" || r.Rollout == "kill") {
			w.stopAll(r.Rollout == "kill")
		}

		old := w.pods[pod]
		switch {
		case old == nil:
			w.start(pod, r)
		case r.Rollout == "surge":
			w.disturbed[pod].Store(true)
			old.replaced.Store(true)
			w.start(pod, r)
			sleep(w.ctx, 2*sec)
			old.stop()
		default:
			old.stop()
			w.start(pod, r)
		}
		sleep(w.ctx, sec)
	}
	sleep(w.ctx, sessionTimeout)
}

func (w *pipelineWorld) stopAll(kill bool) {
	for pod, p := range w.pods {
		if p == nil {
			continue
		}
		if kill {
			p.kill()
		}
		p.stop()
		w.pods[pod] = nil
	}
}
