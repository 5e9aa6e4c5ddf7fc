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
	idHeader    = "id"
)

// input is a record of the input topic. Its value begins with its id.
type input struct {
	id        int
	life      int
	partition int32
	offset    int64 // -1 unless it was acknowledged
	submitted time.Time
	at        time.Time // of the acknowledgement
	aborted   bool
	size      int
	poison    bool // Run cannot process it
	redriven  bool // a copy of it may have been sent back from the dead-letter topic
}

func (r *input) String() string { return fmt.Sprintf("%s-%d@%d", inputTopic, r.partition, r.offset) }

func value(id, size int) []byte {
	b := make([]byte, size)
	copy(b, strconv.Itoa(id)+" ")
	return b
}

func (w *world) keyOf(in *input) []byte {
	if w.Keyless && in.id%keys == keys-1 {
		return nil
	}
	return []byte{byte(in.id % keys)}
}

func (w *world) headersOf(in *input) producer.Headers {
	if !w.Headers {
		return nil
	}
	return producer.Headers{{Key: idHeader, Value: []byte(strconv.Itoa(in.id))}}
}

// changed names the part of a record that is not as it was written, or returns "". The last byte of a value counts the
// calls of intercept.
func (w *world) changed(in *input, key, value []byte, id string, intercepted byte) string {
	switch want := w.keyOf(in); {
	case !bytes.Equal(key, want) || (key == nil) != (want == nil):
		return "key"
	case len(value) != in.size || value[in.size-1] != intercepted:
		return "value"
	case id != string(w.headersOf(in).Get(idHeader)):
		return "headers"
	}
	return ""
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
					id: len(w.records), size: recordBytes, submitted: time.Now()}
				in.poison = (s.Poison && first) || (s.Every > 0 && len(written)%s.Every == s.Every-1)
				if s.Size > 0 && tp.Partition > 0 {
					in.size = s.Size
				}
				if s.Large && first {
					in.size = largeBytes
				}
				w.locked(func() { w.records = append(w.records, in) })
				written = append(written, in)
				r := producer.Record{Topic: inputTopic, Key: w.keyOf(in), Value: value(in.id, in.size),
					Headers: w.headersOf(in)}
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

// trickle writes a few records at a time, so that they come in many responses.
func (w *world) trickle(s step) {
	for range max(1, s.N) {
		w.write(step{How: "plain", All: true, N: 3, Size: s.Size})
		w.sleep(100 * ms)
	}
	w.reach(s.Do)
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
