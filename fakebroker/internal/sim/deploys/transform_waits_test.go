//go:build explore

package deploys

import (
	"bytes"
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
)

// This file draws what makes a record wait: rejected output, Busy, and keys that are down or slow. It has dice of its own,
// so that a seed keeps the rest of its program.

// waits is that part of a pipeline.
type waits struct {
	Rejects  bool   // the broker rejects some output
	Busy     bool   // some calls are refused with Busy
	Down     string // how the calls of a key that is down fail: "error" or "Busy"; without it, no key is down or slow
	Keys     int    // of each partition; zero is three, and then each record has a key
	ListRoom int    // offset.metadata.max.bytes, or zero
	Traced   bool   // interceptors add headers
	AfterRun bool   // the group's offsets begin with lists of Run
}

// releaseWaits is that part of a release.
type releaseWaits struct {
	Aside       []int // SetAside of each pod; Pipe has none
	Buffer      int
	LetterLimit int // DeadLettersPerMinute
}

func drawWholePipeline(seed uint64) pipeline { return drawPipelineWithRemoval(seed).withWaits() }

func (p pipeline) withWaits() pipeline {
	d := dice{rand.New(rand.NewPCG(p.Seed, 4))}
	setsAside := !d.oneIn(3)
	p.Rejects = d.oneIn(2)
	p.Busy = d.oneIn(3)
	p.Traced = d.oneIn(3)
	p.AfterRun = d.oneIn(4)
	if setsAside {
		p.ListRoom = pick(d, 0, 0, 0, 20, 40, 50, 100) // the first holds no list, and the others a few keys
	}
	if setsAside || p.AfterRun {
		p.Keys = pick(d, 3, 10, 40)
		p.Down = pick(d, "error", "error", "error", "")
	}
	switch {
	case p.Down != "" && p.Busy && d.oneIn(2):
		p.Down = "Busy"
	case p.Down != "":
		p.Retries = nil // the record would move there, and not wait
	}

	for i := range p.Releases {
		r := &p.Releases[i]
		if p.Rejects {
			r.LetterLimit = pick(d, 0, 0, 15, 1000)
		}
		if !setsAside {
			continue
		}
		r.Buffer = pick(d, 4, 10, 1000)
		for range p.Pods {
			r.Aside = append(r.Aside, pick(d, 0, 4<<10, 1<<20, 1<<20)) // the second is soon used up
		}
	}
	return p
}

// obstacles are what an input record meets before its fate.
type obstacles struct {
	rejection string        // a key of rejections, or ""
	downUntil time.Time     // its calls fail until then, or until all keys recover
	takes     time.Duration // for each call of Transform
	refusals  atomic.Int32  // so many more calls are refused with Busy
}

// drawObstacles may also change the record's key and fate.
func (w *pipelineWorld) drawObstacles(in *input) {
	d := w.waitDice
	if w.Keys > 0 {
		in.key = fmt.Appendf(nil, "%d-%d", in.partition, d.IntN(w.Keys))
		if d.oneIn(10) {
			in.key = nil
		}
	}
	if w.Rejects && d.oneIn(15) {
		in.rejection = keyOf(d, rejections)
	}
	if w.Busy && d.oneIn(15) {
		in.refusals.Store(pick[int32](d, 1, 1, 4)) // the last is more than Attempts
	}

	switch {
	case w.Down == "":
	case d.oneIn(15):
		in.downUntil = time.Now().Add(pick(d, 3*sec, 15*sec, 40*sec, time.Hour))
	case d.oneIn(40):
		in.takes = pick(d, 3*sec, 12*sec)
	}
	if w.Down == "error" && in.fate == hopeless { // its attempts would never end
		in.fate = permanent
	}
}

// obstacle returns the error of a call that does not get to the record's fate.
func (p *process) obstacle(in *input) error {
	down := time.Now().Before(in.downUntil) && !p.w.recovered.Load()
	switch {
	case down && p.w.Down == "Busy", !down && in.refusals.Add(-1) >= 0:
		return consumer.Busy(errHandler)
	case down && p.way() == "Pipe":
		return consumer.Unavailable(errHandler)
	case down:
		return errHandler
	}
	return nil
}

const maxMessageBytes = 2 << 10

// strictConfigs are those of an output topic that rejects records. It is never compacted within a run.
var strictConfigs = map[string]string{"max.message.bytes": fmt.Sprint(maxMessageBytes), "cleanup.policy": "compact",
	"min.compaction.lag.ms": "86400000", "message.timestamp.after.max.ms": "3600000"}

// rejections change an output so that the producer takes it, and such a topic does not.
var rejections = map[string]func(*producer.Record){
	"MESSAGE_TOO_LARGE": func(r *producer.Record) { r.Value = fmt.Appendf(r.Value, "%*s", maxMessageBytes, "") },
	"INVALID_RECORD":    func(r *producer.Record) { r.Key = nil },
	"INVALID_TIMESTAMP": func(r *producer.Record) { r.Timestamp = time.Now().Add(24 * time.Hour) },
}

func (p *process) setsAside() bool {
	return p.way() != "Pipe" && p.release.Aside != nil && p.release.Aside[p.pod] > 0
}

// leavesBehind reports whether the process sets no Buffer. So few bytes then fill the default one that records leave it.
func (p *process) leavesBehind() bool {
	return p.way() != "Pipe" && p.release.Buffer > 4 && !p.setsAside()
}

func (p *process) waitOptions() []consumer.RunOption {
	list := []consumer.RunOption{consumer.DeadLettersPerMinute(p.release.LetterLimit)}
	if p.w.Down == "error" {
		list = append(list, consumer.Attempts(math.MaxInt32), consumer.RetryBackoffMax(5*sec))
	}
	if p.release.Buffer > 0 && !p.leavesBehind() {
		list = append(list, consumer.Buffer(p.release.Buffer))
	}
	if p.setsAside() {
		list = append(list, consumer.SetAside(p.release.Aside[p.pod]))
	}
	return list
}

// traceInput copies the key, which is no change of it.
func traceInput(r *consumer.Record) {
	r.Key = bytes.Clone(r.Key)
	r.Headers = append(slices.Clip(r.Headers), producer.Header{Key: "span", Value: []byte("process")})
}

// outputTracer is a producer.Interceptor.
type outputTracer struct{}

func (outputTracer) OnSend(ctx context.Context, r *producer.Record) (context.Context, error) {
	r.Headers = append(slices.Clip(r.Headers), producer.Header{Key: "traceparent", Value: []byte("send")})
	return ctx, nil
}

func (outputTracer) OnEnd(context.Context, *producer.Record, producer.Ack, error) {}

// runFirst lets Run with SetAside work while some records fail. It writes no output. So the pipeline owes the results of
// all records from the committed offsets on, whatever their lists say.
func (w *pipelineWorld) runFirst() {
	w.write()
	w.write()
	cl := w.newClient("run")
	defer cl.Close()
	c, err := consumer.New(cl, consumer.Group(group), consumer.From(consumer.Earliest), consumer.Assign(inputTopic, 0, 1, 2))
	require.NoError(w.t, err)
	ctx, cancel := context.WithTimeout(w.ctx, 2*sec)
	defer cancel()
	err = c.Run(ctx, func(_ context.Context, r consumer.Record) error {
		if r.Offset == int64(r.Partition) {
			return errKeyIsDown
		}
		return nil
	}, consumer.SetAside(1<<20), consumer.Buffer(4), consumer.Attempts(1000))
	require.ErrorIs(w.t, err, context.DeadlineExceeded)
	require.NoError(w.t, c.Close())

	g, err := w.k.Group(w.ctx, group)
	require.NoError(w.t, err)
	for _, o := range g.Offsets {
		w.log("Run has committed %d of partition %d with %q", o.Offset, o.Partition, o.Metadata)
		ofPartition := slices.DeleteFunc(slices.Clone(w.inputs), func(in *input) bool { return in.partition != o.Partition })
		for _, in := range ofPartition[:o.Offset] {
			in.passed = true
		}
	}
}
