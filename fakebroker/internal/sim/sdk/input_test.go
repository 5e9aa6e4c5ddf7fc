//go:build explore

package sdk

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
)

const (
	recordBytes = 200
	largeBytes  = 1100 << 10 // above the default of max.request.size
	smallBatch  = 1024
	keys        = 5
)

// input is a record of the input topic. Its value begins with its id.
type input struct {
	id        int
	life      int
	partition int32
	offset    int64     // -1 unless it was acknowledged
	at        time.Time // of the acknowledgement
	aborted   bool
	poison    bool // Run cannot process it
}

func (r *input) String() string { return fmt.Sprintf("%s-%d@%d", inputTopic, r.partition, r.offset) }

func value(id, size int) []byte {
	b := make([]byte, size)
	copy(b, strconv.Itoa(id)+" ")
	return b
}

func idOf(value []byte) int {
	text, _, _ := bytes.Cut(value, []byte(" "))
	id, err := strconv.Atoi(string(text))
	if err != nil {
		return -1
	}
	return id
}

var errAbort = errors.New("the program aborts")

// write adds s.N records to partitions of the input. Old, Large and Poison apply to the first one.
func (w *world) write(s step) {
	if s.How != "plain" {
		w.endOutage()
	}
	if !w.input.exists() {
		return
	}
	most := 1 + 300/w.input.partitions // for each partition
	if w.Bulk {
		most = manyRecords / len(w.input.selected(s))
	}
	var written []*input
	submit := func(ctx context.Context, to producer.Sender) error {
		for _, tp := range w.input.selected(s) {
			for range min(max(1, s.N), most) {
				first := len(written) == 0
				in := &input{life: w.input.life, partition: tp.Partition, offset: -1, aborted: s.How == "aborted",
					poison: s.Poison && first}
				w.locked(func() { in.id, w.records = len(w.records), append(w.records, in) })
				written = append(written, in)
				r := producer.Record{Topic: inputTopic, Key: []byte{byte(in.id % keys)}, Value: value(in.id, recordBytes)}
				if s.Large && first {
					r.Value = value(in.id, largeBytes)
				}
				if s.Old && first {
					r.Timestamp = time.Now().Add(-8 * 24 * time.Hour)
				}
				err := to.Submit(ctx, r.To(tp.Partition), func(ack producer.Ack, err error) {
					if err == nil {
						w.locked(func() { in.offset, in.at = ack.Offset, time.Now() })
					}
				})
				if err != nil {
					return err
				}
			}
		}
		return nil
	}
	opts := []producer.Option{producer.MaxRequestSize(2 * largeBytes),
		producer.Compression(cmp.Or(w.Codec, producer.None))}
	if w.Small || w.Budget > 0 {
		opts = append(opts, producer.BatchSize(smallBatch))
	}
	if s.How == "plain" {
		// During an outage some records get no acknowledgement. The checks do not wait for those.
		_ = w.asOperator(8*sec, func(ctx context.Context, cl *client.Client) error {
			p, err := producer.New(cl, opts...)
			if !w.must("make a producer", err) {
				return err
			}
			return errors.Join(submit(ctx, p), p.Flush(ctx))
		})
	} else {
		w.must("write a transaction", w.asOperator(time.Minute, func(ctx context.Context, cl *client.Client) error {
			return writeTransaction(ctx, cl, opts, s.How == "committed", submit)
		}))
	}
	w.locked(func() {
		for _, in := range slices.DeleteFunc(written, func(in *input) bool { return in.offset < 0 }) {
			w.input.logs[in.partition] = append(w.input.logs[in.partition], in)
		}
	})
	w.reach(s.Do, s.How)
}

func writeTransaction(ctx context.Context, cl *client.Client, opts []producer.Option, commit bool,
	submit func(context.Context, producer.Sender) error) error {
	session, err := txn.New(ctx, cl, "operator", txn.Producer(opts...))
	if err != nil {
		return err
	}
	err = session.Do(ctx, func(ctx context.Context, tx *txn.Tx) error {
		if err := errors.Join(submit(ctx, tx), tx.Flush(ctx)); err != nil || commit {
			return err
		}
		return errAbort
	})
	if errors.Is(err, errAbort) {
		return nil
	}
	return err
}
