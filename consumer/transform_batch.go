package consumer

import (
	"context"
	"fmt"
	"slices"

	"github.com/ottla-kafka/ottla/consumer/internal/retry"
	"github.com/ottla-kafka/ottla/producer"
)

// This file assigns the lists that a handler of batches returns to their records. A middleware may have filtered or
// split the batch, and the handler may have sorted it, so the records are found by partition and offset.

// batchIndex has the records of a batch as the engine has made it.
type batchIndex []recordID

func indexBatch(batch []Record) batchIndex {
	index := make(batchIndex, len(batch))
	for i := range batch {
		index[i] = idOf(&batch[i])
	}
	return index
}

// find returns the index of each record, or -1. A retry topic can have a record twice; such twins keep their order.
func (b batchIndex) find(records []Record) []int {
	found := make([]int, len(records))
	if slices.EqualFunc(b, records, func(id recordID, r Record) bool { return id == idOf(&r) }) {
		for i := range found {
			found[i] = i
		}
		return found
	}

	unused := make(map[recordID][]int, len(b))
	for i, id := range b {
		unused[id] = append(unused[id], i)
	}
	for i := range records {
		id := idOf(&records[i])
		found[i] = -1
		if list := unused[id]; len(list) > 0 {
			found[i], unused[id] = list[0], list[1:]
		}
	}
	return found
}

// collectBatch returns a handler of RunBatches that leaves the output of handle in its attempt.
func (t *transform) collectBatch(handle transformBatch) func(context.Context, []Record) error {
	return func(ctx context.Context, batch []Record) error {
		a, err := t.attemptOf(ctx)
		if err != nil {
			return err
		}
		given := a.batch.find(batch)
		defer a.callEnded(ctx, a.callBegins(), given...)

		lists, err := handle(ctx, batch)
		each, _ := retry.Split[BatchErrors](err, len(batch)) // the engine reports a wrong index
		if err != nil && each == nil {
			return err
		}
		if len(lists) != len(batch) {
			return t.misuse(fmt.Errorf("consumer: TransformBatches: the handler has returned %d lists for %d records; "+
				"return one list for each record, also with BatchErrors, and nil for a record without output",
				len(lists), len(batch)))
		}
		return t.assign(ctx, a, batchResult{batch: batch, given: given, lists: lists, each: each, err: err})
	}
}

// batchResult is a call in which some records may have succeeded.
type batchResult struct {
	batch []Record // as the handler has left it
	given []int    // the result of find before the call
	lists [][]producer.Record
	each  []retry.Failure // nil unless err has BatchErrors
	err   error
}

// assign gives each list to its record. It returns the error of the call.
func (t *transform) assign(ctx context.Context, a *attempt, result batchResult) error {
	for i, at := range a.batch.find(result.batch) {
		// If the record has moved, the index of an error may mean another one. The engine decides which are done.
		failed := result.each != nil && result.each[i].Err != nil && result.given[i] == at
		if failed || len(result.lists[i]) == 0 {
			continue
		}
		if r := &result.batch[i]; at < 0 {
			return t.misuse(fmt.Errorf("consumer: TransformBatches: the list at index %d is for %s offset %d, which the batch "+
				"did not have, or has twice now; sort the batch, but do not change its records", i, r.TopicPartition(), r.Offset))
		}

		out, err := t.prepare(ctx, result.lists[i], nil)
		a.set(at, out, err)
	}
	return result.err
}

// withRejected adds the records whose output was rejected to the error for a batch of that size. It runs outside the
// middleware, which may have given the handler other indexes.
func withRejected(err error, rejected BatchErrors, size int) error {
	if len(rejected) == 0 {
		return err
	}
	each, _ := retry.Split[BatchErrors](err, size)
	if err != nil && each == nil { // all records have failed
		return err
	}

	for i, f := range each {
		if f.Err != nil {
			rejected[i] = marked(f)
		}
	}
	return rejected
}

// marked returns the error of a failure with its marks, which a wrapper of the BatchErrors may have given it.
func marked(f retry.Failure) error {
	err := f.Err
	if f.Delay > 0 {
		err = RetryAfter(err, f.Delay)
	}
	switch {
	case f.Down:
		return Unavailable(err)
	case f.Permanent:
		return Permanent(err)
	}
	return err
}
