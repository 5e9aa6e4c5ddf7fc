package service

import (
	"context"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
)

// drawRows turns the items into the changes of a table, of which only the last of each key must show. The newest
// record of a key can always be decoded, or no table would load.
func (f *fixture) drawRows() {
	for _, it := range some(f.items, "tombstones", 0.4, "are tombstones") {
		it.tombstone = true
	}

	type keyInPart struct {
		key     string
		history bool
	}
	seen := map[keyInPart]bool{}
	for _, it := range slices.Backward(f.items) {
		if it.aborted {
			continue
		}
		part := keyInPart{string(it.key), it.due < 0}
		it.role = optional
		if !seen[part] && !seen[keyInPart{key: part.key}] {
			it.role = wanted
		}
		if f.schemas != nil && (!seen[part] || it.due >= 0) {
			it.garbage = false
			it.version = max(it.version, f.schemas.readerVersion-1)
		}
		seen[part] = true
	}
}

func (p *pod) keepTable(ctx context.Context, cl *client.Client) error {
	began := p.now()
	t, err := consumer.NewTable(ctx, cl, p.topics[0], consumer.String, p.newDecoder())
	p.update(func() { p.out.Raise(loadSeconds, (p.now() - began).Seconds()) })
	if err != nil {
		return err
	}
	p.update(func() { p.tables[p.n] = t })
	defer p.update(func() { delete(p.tables, p.n) })

	for err == nil {
		var open []*item
		p.update(func() { open = slices.DeleteFunc(slices.Clone(p.items), func(it *item) bool { return !it.isOpen() }) })
		for _, it := range open {
			if shows(t, it) {
				p.settle(it, &it.handled)
			}
		}
		err = sleep(ctx, 250*time.Millisecond)
	}
	return err
}

func shows(t *consumer.Table[string, event], it *item) bool {
	row, ok := t.Get(string(it.key))
	if it.tombstone {
		return !ok
	}
	return ok && row.ID == int64(it.id)
}

// auditTables counts the rows that have been right, and are wrong at the end in the first pod.
func (f *fixture) auditTables() {
	t := f.tables[0]
	if t == nil {
		return
	}
	wrong := 0
	for _, it := range f.items {
		if it.role == wanted && it.settledAt < f.now()-5*time.Second && !shows(t, it) {
			wrong++
		}
	}
	f.out.Set(wrongRows, float64(wrong))
}
