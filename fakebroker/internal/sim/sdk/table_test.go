//go:build explore

package sdk

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/sasl"
	"github.com/ottla-kafka/ottla/consumer"
)

// table has the id of the newest record of each key of the input.
type table = consumer.Table[byte, int]

// followInput keeps a table of the input on a client of its own, through all disturbances. It returns the check of the table.
func (w *world) followInput() (check func()) {
	if !w.Table {
		return func() {}
	}
	cl := w.tableClient()
	t, err := consumer.NewTable(w.ctx, cl, inputTopic,
		func(_ string, _ consumer.Headers, key []byte) (byte, error) { return key[0], nil },
		func(_ string, _ consumer.Headers, value []byte) (int, error) { return idOf(value), nil },
		consumer.MaxWait(fetchWait))
	w.must("load a table", err)
	return func() {
		defer cl.Close()
		ctx, cancel := context.WithTimeout(w.ctx, progressLimit)
		defer cancel()
		if err := t.CaughtUp(ctx); err != nil {
			w.fail("progress: a table does not catch up", errorKind(err), "%v", err)
		} else if f := w.wrongRow(t); f != nil {
			w.fail(f.check, f.cause, "%s", f.detail)
		}
		w.await(time.Now().Add(staleLimit), func() *finding {
			if err := t.Err(); err != nil {
				return &finding{"truth: Err of a table", errorKind(err), err.Error()}
			}
			return nil
		})
		w.reach("check: a table is right")
	}
}

func (w *world) tableClient() *client.Client {
	opts := []client.Option{client.Cluster(w.net), client.ClientID("table"), client.Logger(nil), client.Jitter(3),
		client.RequestTimeout(requestTimeout), client.APITimeout(apiTimeout),
		client.SetupTimeout(2*sec, requestTimeout)}
	if w.Secure {
		opts = append(opts, client.SASL(sasl.Plain(w.credentials)))
	}
	cl, err := client.New(opts...)
	if err != nil {
		panic(err)
	}
	context.AfterFunc(w.ctx, func() { _ = cl.Close() })
	return cl
}

// wrongRow finds a row that is missing, aborted, of a deleted topic, or older than another of its key and partition.
func (w *world) wrongRow(t *table) *finding {
	for key := range keys {
		id, ok := t.Get(byte(key))
		var row *input
		if ok {
			w.locked(func() { row = w.records[id] })
		}
		if (ok && row.redriven) || w.keyOf(&input{id: key}) == nil {
			continue // a copy is the newest record, or the records have no key
		}
		if ok && (row.aborted || row.life != w.input.life && row.offset >= 0) {
			return &finding{"safety: a table has a row that the topic lacks", "", fmt.Sprintf("key %d has %+v", key, *row)}
		}
		for _, log := range w.input.logs {
			for _, in := range log {
				if in.id%keys == key && !in.aborted && (!ok || in.partition == row.partition && row.offset >= 0 && in.offset > row.offset) {
					return &finding{"safety: a table lacks a record", "", fmt.Sprintf("key %d lacks %v", key, in)}
				}
			}
		}
	}
	return nil
}

// checkCaughtUp lets a consumer that is alone wait for the old work. When CaughtUp has returned, no record may be left.
func (w *world) checkCaughtUp() {
	readers := w.readers()
	if !w.Table || len(readers) != 1 || w.shares() || w.DeadLetter || w.retries() {
		return
	}
	ctx, cancel := context.WithTimeout(w.ctx, progressLimit)
	defer cancel()
	// A halted partition is an error at once. The program seeks then, and checkProgress covers that.
	switch err := readers[0].c.CaughtUp(ctx); {
	case errors.Is(err, context.DeadlineExceeded):
		w.fail("progress: CaughtUp does not return", "", "%v", err)
	case err == nil:
		for _, state := range readers[0].c.Partitions() { // the group may be about to give it more
			var in *input
			if w.locked(func() { in = w.waiting(readers[0].sub, state.Partition) }); in != nil && state.Topic == inputTopic {
				w.fail("truth: CaughtUp returns too early", "", "%v is not handled; the consumer has %v", in, state)
			}
		}
		w.reach("check: CaughtUp is right")
	}
}
