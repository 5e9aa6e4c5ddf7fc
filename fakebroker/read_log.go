package fakebroker

import (
	"fmt"
	"slices"

	"github.com/ottla-kafka/ottla/fakebroker/internal/storage"
	"github.com/ottla-kafka/ottla/wire/compress"
	"github.com/ottla-kafka/ottla/wire/record"
)

// A logReader reads a log as a consumer does. With storage.BoundStable it stops at an open transaction, and skips
// aborted ones.
type logReader struct {
	bound storage.Bound
	size  int // bytes of one read

	aborted      int // counts the records that were skipped
	decompressor compress.Decompressor
}

// each calls f for the records from an offset on, until it returns false. f may keep them.
func (r *logReader) each(log *storage.Log, from int64, f func(record.Record) bool) error {
	for next := max(from, log.LogStartOffset()); ; {
		data, err := log.Read(next, r.size, r.bound, true)
		more := err == nil && data.Records.Len > 0
		if more {
			more, err = r.eachIn(&data, from, f)
		}
		if err != nil {
			return fmt.Errorf("fakebroker: read %s at %d: %w", log.Partition(), next, err)
		}
		if !more {
			return nil
		}
		next = data.NextOffset
	}
}

// eachIn is each for the whole batches of one read, which it releases. more is false once f has returned false.
func (r *logReader) eachIn(data *storage.FetchData, from int64, f func(record.Record) bool) (more bool, err error) {
	raw, err := data.AppendBatches(nil)
	if err != nil {
		return false, err
	}
	aborted := slices.Clone(data.Aborted)
	for len(raw) > 0 {
		var batch []byte
		batch, raw, err = record.Next(raw)
		if err != nil {
			return false, err
		}
		it, err := record.Open(batch, record.ReadOptions{Decompressor: &r.decompressor})
		if err != nil {
			return false, err
		}
		h := it.Header()
		covers := func(a storage.AbortedTxn) bool {
			return a.ProducerID == h.ProducerID && a.FirstOffset <= h.BaseOffset
		}
		if h.Control() { // it ends the producer's transaction
			aborted = slices.DeleteFunc(aborted, covers)
			continue
		}
		isAborted := h.Transactional() && slices.ContainsFunc(aborted, covers)
		for one := range it.All() {
			switch {
			case one.Offset < from:
			case isAborted:
				r.aborted++
			case !f(one):
				return false, nil
			}
		}
		if err := it.Err(); err != nil {
			return false, err
		}
	}
	return true, nil
}

// appendAll appends the records from an offset on.
func (r *logReader) appendAll(all []record.Record, log *storage.Log, from int64) ([]record.Record, error) {
	err := r.each(log, from, func(one record.Record) bool {
		all = append(all, one)
		return true
	})
	if err != nil {
		return nil, err
	}
	return all, nil
}
