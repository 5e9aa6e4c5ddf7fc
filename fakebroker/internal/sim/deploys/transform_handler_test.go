//go:build explore

package deploys

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
)

// A fate says how the handler and the middleware treat an input record.
type fate string

const (
	good      fate = "good"
	flaky     fate = "flaky"     // its first call fails
	hopeless  fate = "hopeless"  // each call fails, so it passes through all retry topics
	permanent fate = "permanent" // each call fails with Permanent
	oversized fate = "oversized" // its last output is too large

	skipped   fate = "skipped"   // the middleware does not call the handler
	swallowed fate = "swallowed" // each call fails, and the middleware returns nil
	vetoed    fate = "vetoed"    // the call succeeds, and the middleware fails with Permanent
	repeated  fate = "repeated"  // the middleware makes two calls, which succeed
	retracted fate = "retracted" // likewise, but the second call fails, and the middleware returns nil
)

func (f fate) hasOutput() bool { return f == good || f == flaky || f == repeated }
func (f fate) isDead() bool    { return f == hopeless || f == permanent || f == oversized || f == vetoed }

// input is one record of the input topic.
type input struct {
	id        int
	partition int32
	fate      fate
	outputs   int // of each call
	padding   int // of each output, in bytes
	slow      bool
	key       []byte
	passed    bool // the group's offset was beyond it before the pipeline began
	obstacles

	called atomic.Bool
	piped  atomic.Bool // a Pipe has had it, which uses no retry topic
}

func (in *input) isRejected() bool { return in.rejection != "" && in.outputs > 0 }
func (in *input) hasOutput() bool  { return in.fate.hasOutput() && !in.isRejected() }
func (in *input) isDead() bool     { return in.fate.isDead() || (in.fate.hasOutput() && in.isRejected()) }

func (d dice) input(middleware bool) *input {
	in := &input{partition: d.Int32N(inputPartitions), fate: good, outputs: pick(d, 0, 1, 1, 1, 1, 3),
		padding: pick(d, 0, 0, 700), slow: d.oneIn(8)}
	switch {
	case d.oneIn(5):
		in.fate = pick(d, flaky, flaky, flaky, hopeless, permanent, oversized)
	case middleware && d.oneIn(5):
		in.fate = pick(d, skipped, swallowed, vetoed, repeated, retracted)
	}
	return in
}

var (
	errHandler = errors.New("the handler fails")
	errIgnored = errors.New("the middleware ignores this failure")
)

// secondCall is the key that marks the ctx of the middleware's second call.
type secondCall struct{}

// outcome returns the error of a call.
func (p *process) outcome(ctx context.Context, in *input) error {
	if err := p.obstacle(in); err != nil {
		// The failures of a whole batch use up the attempts of all its records. So a flaky record may not save its
		// failure for a later call, which can be its last.
		if p.way() == "TransformBatches" && p.release.Batches == "whole" {
			in.called.Store(true)
		}
		return err
	}
	first := !in.called.Swap(true)
	switch {
	case in.fate == hopeless, in.fate == flaky && first:
		return errHandler
	case in.fate == permanent:
		return consumer.Permanent(errHandler)
	case in.fate == swallowed, in.fate == retracted && ctx.Value(secondCall{}) != nil:
		return errIgnored
	}
	return nil
}

// outputOf returns the records of a call that ends with err. A failed call returns some too, which are marked as void.
func (p *process) outputOf(ctx context.Context, r consumer.Record, err error) (list []producer.Record) {
	in, call := p.w.inputOf(r), p.w.calls.Add(1)
	superseded := in.fate == repeated && ctx.Value(secondCall{}) == nil
	void := err != nil || superseded || !in.hasOutput()
	key := r.Key
	if key == nil { // a compacted topic needs one
		key = []byte("none")
	}
	for index := range in.outputs {
		value := fmt.Appendf(nil, "%d %d %d %t %t %*s", in.id, call, index, void, p.setsAside(), in.padding, "")
		list = append(list, producer.Record{Topic: outputTopic, Key: key, Value: value})
	}
	if in.isRejected() {
		rejections[in.rejection](&list[in.id%len(list)])
		p.rejected.Add(1)
	}
	if in.fate == oversized {
		list = append(list, producer.Record{Topic: outputTopic, Value: make([]byte, 2*maxRequestSize)})
	}
	return list
}

// delay takes the time of a call. It returns an error if ctx has ended.
func (p *process) delay(ctx context.Context, in *input) error {
	d := p.release.Takes
	if in.slow {
		d *= 10
	}
	if p.way() != "Pipe" { // its transaction would time out
		d += in.takes
	}
	if d > 0 {
		sleep(ctx, d)
	}
	return ctx.Err()
}

func (p *process) transform(ctx context.Context, r consumer.Record) ([]producer.Record, error) {
	in := p.w.inputOf(r)
	err := p.delay(ctx, in)
	if err == nil {
		err = p.outcome(ctx, in)
	}
	return p.outputOf(ctx, r, err), err
}

func (p *process) transformTyped(ctx context.Context, r consumer.TypedRecord[string, string]) ([]producer.Record, error) {
	return p.transform(ctx, r.Raw)
}

func (p *process) transformBatch(ctx context.Context, batch []consumer.Record) (lists [][]producer.Record, err error) {
	whole := p.delay(ctx, p.w.inputOf(batch[0]))
	failed := consumer.BatchErrors{}
	for i, r := range batch {
		switch err := p.outcome(ctx, p.w.inputOf(r)); {
		case errors.Is(err, errHandler) && p.release.Batches == "whole":
			whole = cmp.Or(whole, err)
		case err != nil:
			failed[i] = err
		}
	}

	for i, r := range batch {
		lists = append(lists, p.outputOf(ctx, r, cmp.Or(whole, failed[i])))
	}
	if p.release.Batches == "sorted" {
		slices.Reverse(batch)
		slices.Reverse(lists)
	}
	if whole != nil || len(failed) == 0 {
		return lists, whole
	}
	return lists, failed
}

// pipe has the results that transform has with the middleware.
func (p *process) pipe(ctx context.Context, tx *txn.Tx, r consumer.Record) error {
	in := p.w.inputOf(r)
	again := in.piped.Swap(true)
	switch in.fate {
	case skipped, swallowed, retracted:
		return nil
	case oversized, vetoed:
		return consumer.Permanent(errHandler)
	}
	if again && in.isRejected() { // the first rejection ends Pipe, and then its handler is mended
		return consumer.Permanent(errHandler)
	}

	list, failure := p.transform(context.WithValue(ctx, secondCall{}, true), r)
	for _, out := range list {
		if err := tx.Submit(ctx, out, nil); err != nil {
			return err
		}
	}
	return failure
}

func (w *pipelineWorld) middleware(next consumer.Handler) consumer.Handler {
	return func(ctx context.Context, r consumer.Record) error {
		if w.inputOf(r).fate == skipped {
			return nil
		}
		err := next(ctx, r)
		return w.afterCall(ctx, r, err, next)
	}
}

// afterCall is the middleware's work after a first call that has returned err.
func (w *pipelineWorld) afterCall(ctx context.Context, r consumer.Record, err error, next consumer.Handler) error {
	switch f := w.inputOf(r).fate; {
	case err != nil:
	case f == vetoed:
		err = consumer.Permanent(errHandler)
	case f == repeated, f == retracted:
		err = next(context.WithValue(ctx, secondCall{}, true), r)
	}
	if errors.Is(err, errIgnored) {
		return nil
	}
	return err
}

type batchHandler = func(context.Context, []consumer.Record) error

func (w *pipelineWorld) batchMiddleware(next batchHandler) batchHandler {
	alone := func(ctx context.Context, r consumer.Record) error {
		err := next(ctx, []consumer.Record{r})
		if each, ok := errors.AsType[consumer.BatchErrors](err); ok {
			return each[0]
		}
		return err
	}
	return func(ctx context.Context, batch []consumer.Record) error {
		var kept []consumer.Record
		var indexes []int
		for i, r := range batch {
			if w.inputOf(r).fate != skipped {
				kept = append(kept, r)
				indexes = append(indexes, i)
			}
		}
		if len(kept) == 0 {
			return nil
		}

		err := next(ctx, kept)
		each, ok := errors.AsType[consumer.BatchErrors](err)
		if err != nil && !ok {
			return err
		}
		failed := consumer.BatchErrors{}
		for i, r := range kept {
			if err := w.afterCall(ctx, r, each[i], alone); err != nil {
				failed[indexes[i]] = err
			}
		}
		return failed
	}
}
