//go:build explore

package sdk

import (
	"context"
	"maps"
	"strconv"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
)

const (
	pricesTopic     = "prices"
	deleteRetention = 10 * sec // some disturbances are shorter, and some longer
)

func (s setup) hasPrices() bool { return s.Prices }

// followPrices keeps a table of a compacted topic through all disturbances. The check compares it with a new table.
func (w *world) followPrices() (check func()) {
	if !w.Prices {
		return func() {}
	}
	w.create(1, &topic{name: pricesTopic, partitions: 2, configs: map[string]string{"cleanup.policy": "compact",
		"delete.retention.ms": strconv.FormatInt(deleteRetention.Milliseconds(), 10)}})
	w.rows(step{How: "put", N: keys})
	cl := w.tableClient()
	load := func(ctx context.Context) (*consumer.Table[string, string], error) {
		return consumer.NewTable(ctx, cl, pricesTopic, consumer.String, consumer.String, consumer.MaxWait(fetchWait))
	}
	old, err := load(w.ctx)
	w.must("load a table", err)
	return func() {
		defer cl.Close()
		ctx, cancel := context.WithTimeout(w.ctx, progressLimit)
		defer cancel()
		if err := old.CaughtUp(ctx); err != nil {
			w.fail("progress: a table does not catch up", errorKind(err), "%v", err)
		}
		got := maps.Collect(old.All())
		fresh, err := load(ctx)
		if !w.must("load a table", err) {
			return
		}
		w.reach("check: a table equals a new one")
		if want := maps.Collect(fresh.All()); !maps.Equal(got, want) {
			w.fail("safety: a table differs from a new one", "", "it has %v, and the new one %v", got, want)
		}
	}
}

// rows puts or erases s.N rows, from the key s.Part on.
func (w *world) rows(s step) {
	w.endOutage()
	w.must("write rows", w.asOperator(time.Minute, func(ctx context.Context, cl *client.Client) error {
		p, err := producer.New(cl)
		for i := 0; i < max(1, s.N) && err == nil; i++ {
			row := producer.Record{Topic: pricesTopic, Key: []byte(strconv.Itoa((s.Part + i) % keys))}
			if s.How == "put" {
				row.Value = []byte(time.Since(w.began).String())
			}
			_, err = p.Send(ctx, row)
		}
		return err
	}))
	w.cleanUntil = time.Now().Add(2 * deleteRetention)
	w.reach(s.Do, s.How)
}

// clean does what an eager log cleaner would, as long as there may be a tombstone.
func (w *world) clean() {
	if time.Now().Before(w.cleanUntil) && w.program.has("rows") && w.active("outage") == nil {
		w.must("compact", w.k.Compact(w.ctx, pricesTopic))
	}
}
