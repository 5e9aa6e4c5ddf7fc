//go:build explore

package crowd

import (
	"errors"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
)

// A ledger has the results of the records that a world's lives have sent.
type ledger struct {
	last    atomic.Int64
	results sync.Map // of error, by the record's key
}

// record returns a record with a key of its own. A few are large, so that batches and buffers fill up.
func (l *life) record() producer.Record {
	key := strconv.AppendInt([]byte("sent-"), l.ledger.last.Add(1), 10)
	return producer.Record{Topic: oneOf(names...), Key: key, Value: make([]byte, oneOf(0, 10, 10, 10, 100, 3000))}
}

// result notes what the producer has reported for a record.
func (l *life) result(r producer.Record, err error) error {
	l.ledger.results.Store(string(r.Key), err)
	return err
}

// submit sends a record with a callback, through a call such as Submit.
func (l *life) submit(call func(producer.Record, func(producer.Ack, error)) error) error {
	r := l.record()
	ran, returned := l.once("record " + string(r.Key))
	err := call(r, func(_ producer.Ack, err error) {
		_ = l.result(r, err)
		ran()
	})
	if err != nil {
		_ = l.result(r, err)
	}
	return returned(err)
}

// records is a sequence for SendAll, which reports no single results.
func (l *life) records(yield func(producer.Record) bool) {
	for range oneOf(0, 1, 20) {
		if !yield(l.record()) {
			return
		}
	}
}

// checkLedger checks C5.
func (w *world) checkLedger() {
	if w.ledger.last.Load() == 0 {
		return
	}
	stored := map[string]int{}
	for _, topic := range names {
		for partition := range int32(partitions) {
			records, err := w.k.Records(topic, partition, 0)
			require.NoError(w.t, err)
			for _, r := range records {
				// A dead letter or a retry record has the key of its input. Only those have headers.
				if strings.HasPrefix(string(r.Key), "sent-") && r.Headers.Len() == 0 {
					stored[string(r.Key)]++
				}
			}
		}
	}
	for key, result := range w.ledger.results.Range {
		err, _ := result.(error)
		times := stored[key.(string)]
		switch {
		case err == nil:
			require.Equal(w.t, 1, times, "copies of %s, which was acknowledged", key)
		case errors.Is(err, producer.ErrNotWritten):
			require.Zero(w.t, times, "copies of %s, after: %v", key, err)
		default:
			_, ofTransaction := errors.AsType[*txn.Error](err)
			hasOutcome := ofTransaction || errors.Is(err, producer.ErrOutcomeUnknown)
			require.True(w.t, hasOutcome, "%s has no outcome: %v", key, err)
			require.LessOrEqual(w.t, times, 1, "copies of %s, after: %v", key, err)
		}
	}
}
