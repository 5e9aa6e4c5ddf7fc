package journal

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/txn/journal/internal/sending"
)

// memory is a database in memory, as the crash test needs it: transactions with locks, statements that see what is
// committed, commits that come late, and restores. Each process has a view of its own, which fails as the process does.
type memory struct {
	without string // a safeguard that is switched off

	mu sync.Mutex
	tables
	era   int
	retry *tables      // from before the latest deletion of a held row
	late  func() error // a hold that is on its way until the next sender has read the held keys
	txs   []*memoryTx  // by xid
	locks map[string]*memoryTx
	ever  map[string]bool // the orders that were committed, also those that a restore has lost
}

// tables are what a backup has.
type tables struct {
	name      registration
	drawn     int64
	rows      []saved // in the order of n and id
	former    []saved // of the predecessor
	bookmark  bookmark
	lease     lease
	leasedFor time.Time
	orders    map[string][]string // by key, as committed
	owners    map[string]string   // groups, by topic
}

type saved struct {
	row
	n    int64
	held string
	at   time.Time
}

func newMemory(without string) *memory {
	return &memory{without: without, locks: map[string]*memoryTx{}, ever: map[string]bool{},
		tables: tables{orders: map[string][]string{}, owners: map[string]string{}}}
}

func (t tables) clone() tables {
	t.rows, t.former, t.orders, t.owners = slices.Clone(t.rows), slices.Clone(t.former), maps.Clone(t.orders), maps.Clone(t.owners)
	for key, values := range t.orders {
		t.orders[key] = slices.Clip(values)
	}
	return t
}

func (t *tables) add(rows ...saved) {
	t.rows = append(t.rows, rows...)
	slices.SortFunc(t.rows, func(a, b saved) int { return cmp.Or(cmp.Compare(a.n, b.n), slices.Compare(a.id[:], b.id[:])) })
}

func (d *memory) backup() tables {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.tables.clone()
}

// restore ends the open transactions. No other statement fails because of it.
func (d *memory) restore(backup tables) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.goBack(backup)
}

func (d *memory) goBack(backup tables) {
	for _, t := range d.txs {
		t.end(false)
	}
	d.tables = backup.clone()
	if d.without != "era" {
		d.era++
	}
}

func (d *memory) waiting() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return len(d.rows) + len(d.former)
}

// await waits until ready, which it calls under the lock, is true. It returns with the lock held.
func (d *memory) await(ready func() bool) {
	began := time.Now()
	for d.mu.Lock(); !ready(); d.mu.Lock() {
		d.mu.Unlock()
		time.Sleep(max(time.Millisecond, time.Since(began)/64)) // long waits would cost most of the test's CPU
	}
}

// view is what one process sees.
type view struct {
	*memory
	p *process
}

func (v view) database() Database {
	return Database{store: backend{v, v, v, v}, dialect: postgresWith(nil).dialect}
}

// locked is a statement.
func (v view) locked(ctx context.Context, f func()) error {
	return v.p.call(ctx, func() error {
		v.mu.Lock()
		defer v.mu.Unlock()
		f()
		return nil
	})
}

// write is a statement that the network delivers, once in so many, long after its caller has given up.
func (v view) write(ctx context.Context, oneIn int, f func() error) (err error) {
	if v.p.chance(oneIn) != 0 {
		return errors.Join(v.locked(ctx, func() { err = f() }), err)
	}
	v.p.w.later(v.p.upTo(testLease>>v.p.w.draw(6)), func() {
		v.mu.Lock()
		defer v.mu.Unlock()
		_ = f()
	})
	return errNoResponse
}

func (v view) check(ctx context.Context, _ time.Duration) error { return v.locked(ctx, func() {}) }

func (v view) register(ctx context.Context, _ string, r registration) (known registration, err error) {
	err = v.locked(ctx, func() {
		v.name = registration{cmp.Or(v.name.cluster, r.cluster), cmp.Or(v.name.mark, r.mark)}
		known = v.name
	})
	return known, err
}

func (v view) fate(ctx context.Context, _ string, t trace, _ error) (f fate, err error) {
	err = v.locked(ctx, func() {
		if t.era == fmt.Sprint(v.era) {
			f = v.txs[t.xid].fate
		}
	})
	return f, err
}

func (v view) left(ctx context.Context, _ string, ids []sending.ID) (held map[sending.ID]string, era string, err error) {
	err = v.locked(ctx, func() {
		held, era = map[sending.ID]string{}, fmt.Sprint(v.era)
		for _, r := range v.rows {
			if slices.Contains(ids, r.id) {
				held[r.id] = r.held
			}
		}
	})
	return held, era, err
}

func (v view) hasRows(ctx context.Context, first, last sending.ID) (has bool, err error) {
	err = v.locked(ctx, func() {
		has = slices.ContainsFunc(v.rows, func(r saved) bool {
			return slices.Compare(first[:], r.id[:]) <= 0 && slices.Compare(r.id[:], last[:]) <= 0
		})
	})
	return has, err
}

func (view) writers(context.Context) ([]string, error) { return nil, errors.ErrUnsupported }

func (v view) owner(_ context.Context, _, topic, group string) (string, bool, error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.owners[topic] = cmp.Or(v.owners[topic], group)
	return v.owners[topic], false, nil
}

func (v view) lease(ctx context.Context, _ string) (l lease, err error) {
	err = v.locked(ctx, func() {
		if time.Now().Before(v.leasedFor) {
			l = v.tables.lease
		}
	})
	return l, err
}

func (v view) setLease(ctx context.Context, _ string, l lease, valid time.Duration, takes bool) (ok bool, err error) {
	err = v.locked(ctx, func() {
		isFree := !time.Now().Before(v.leasedFor) || takes && v.tables.lease.yields
		if ok = isFree || v.tables.lease.holder == l.holder; ok {
			v.tables.lease, v.leasedFor = l, time.Now().Add(valid)
		}
	})
	return ok && err == nil, err
}

func (v view) claim(ctx context.Context, _ string, stamp int64) (bookmark, error) {
	b := new(bookmark)
	if err := v.write(ctx, 25*v.p.w.calm, func() error { v.bookmark.stamp = stamp; *b = v.bookmark; return nil }); err != nil {
		return bookmark{}, err
	}
	return *b, nil
}

func (v view) read(ctx context.Context, _ string, stamp int64, r sending.Read) (p sending.Page, err error) {
	moved := false
	err = v.locked(ctx, func() {
		if v.retry != nil && r.Held && v.p.chance(3) == 0 { // the rare moment at which only this read can notice
			v.goBack(*v.retry)
			v.retry = nil
		}
		moved = v.bookmark.stamp != stamp && !v.ignoresStamp("position of a retry", r.Held)
		p.Drawn = v.drawn
		for _, s := range v.rows {
			if (s.held != "") != r.Held || s.n <= r.After {
				continue
			}
			if len(p.Units) >= cmp.Or(v.p.w.page, r.Rows) && p.Units[len(p.Units)-1].N != s.n {
				p.More = true
				return
			}
			p.Units = addRow(p.Units, s.n, s.id, s.held, s.keys, s.records)
		}
	})
	if err == nil && moved {
		return p, errMoved
	}
	return p, err
}

func (v view) heldKeys(ctx context.Context, _ string, stamp int64, each func([]uint64)) error {
	moved := false
	err := v.locked(ctx, func() {
		moved = v.bookmark.stamp != stamp && v.without != "position"
		for _, s := range v.rows {
			if s.held != "" && v.without != "held keys" {
				each(decodeKeys(nil, s.keys))
			}
		}
		if v.late != nil { // the rare moment at which only the stamp keeps it from hiding a row
			_ = v.late()
			v.late = nil
		}
	})
	if err == nil && moved {
		return errMoved
	}
	return err
}

func (v view) ignoresStamp(safeguard string, applies bool) bool {
	return v.without == "position" || v.without == safeguard && applies
}

func (v view) settle(ctx context.Context, _ string, stamp int64, c change) error {
	onlyHolds, oneIn := len(c.sent) == 0 && len(c.hold) > 0, 25*v.p.w.calm
	if onlyHolds {
		oneIn = 2
	}
	apply := func() error {
		if v.p.w.restores && slices.ContainsFunc(v.rows, func(r saved) bool { return r.held != "" && slices.Contains(c.sent, r.id) }) {
			v.retry = new(v.tables.clone())
		}
		if v.bookmark.stamp == stamp {
			v.bookmark = c.to
		} else if !v.ignoresStamp("position of a hold", onlyHolds) {
			return errMoved
		}
		v.rows = slices.DeleteFunc(v.rows, func(r saved) bool { return slices.Contains(c.sent, r.id) })
		for _, m := range c.hold {
			for i, r := range v.rows {
				if slices.Contains(m.IDs, r.id) {
					v.rows[i].held = m.Reason
				}
			}
		}
		return nil
	}
	if onlyHolds && v.p.chance(5) == 0 {
		return errors.Join(errNoResponse, v.locked(ctx, func() { v.late = apply }))
	}
	return v.write(ctx, oneIn, apply)
}

func (view) tidy(context.Context, string) error { return nil }

func (v view) numbering(ctx context.Context) (open []string, err error) {
	err = v.locked(ctx, func() {
		for xid, t := range v.txs {
			if t.fate == fateOpen && t.n > 0 && v.without != "locks of the floor" {
				open = append(open, fmt.Sprint(xid))
			}
		}
	})
	return open, err
}

func (v view) ids(ctx context.Context, _ string, _ int) (map[sending.ID]bool, error) {
	all := map[sending.ID]bool{}
	return all, v.locked(ctx, func() {
		for _, r := range v.rows {
			all[r.id] = true
		}
	})
}

func (v view) backlog(ctx context.Context, _ string) (h Health, err error) {
	err = v.locked(ctx, func() {
		h.MayRepeat = int(v.bookmark.mayRepeat)
		for _, r := range v.rows {
			h.Rows, h.Oldest = h.Rows+1, max(h.Oldest, time.Since(r.at))
			if at := slices.IndexFunc(h.Held, func(held Held) bool { return held.Reason == r.held }); at >= 0 {
				h.Held[at].Rows++
			} else if r.held != "" {
				h.Held = append(h.Held, Held{r.held, 1})
			}
		}
	})
	return h, err
}

func (view) running(context.Context, string) ([]string, error)  { return nil, nil }
func (view) awaitEnd(context.Context, string) ([]string, error) { return nil, nil }

func (v view) abandoned(ctx context.Context, _ string) (found bool, err error) {
	err = v.locked(ctx, func() { found = len(v.former) > 0 })
	return found, err
}

// takeOver moves one row at a time, as the pages of the real one do.
func (v view) takeOver(ctx context.Context, _ *Journal) error {
	return v.locked(ctx, func() {
		if len(v.former) > 0 {
			v.add(v.former[0])
			v.former = v.former[1:]
		}
	})
}
