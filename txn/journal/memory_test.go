package journal

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"sync"
	"time"
)

// memory is a database in memory, as the crash test needs it: transactions with locks, statements that see what is committed, and
// commits that come late. Each process has a view of its own, which fails as the process does.
type memory struct {
	without string // a safeguard that is switched off
	idle    time.Duration

	mu        sync.Mutex
	name      registration
	top       int64
	members   map[int]*seat
	rows      []saved
	open      map[*memoryTx]bool
	locks     map[string]*memoryTx
	orders    map[string][]string // by key, as committed
	owners    map[string]string   // groups, by topic
	earlier   []string            // orders that were committed before a restore
	mayRepeat []string            // orders; see noteForgottenTakeovers

	offered map[int]stamped // by member
	server  int             // rises with each restore and failover
	writes  int             // of offers
	guests  []*memoryTx     // by the id of their receipt
}

type seat struct {
	memberLease
	until time.Time
}

type saved struct {
	row
	member int
	keys   []int64
	at     time.Time
}

func newMemory(idle time.Duration, without string) *memory {
	return &memory{idle: idle, without: without, members: map[int]*seat{}, open: map[*memoryTx]bool{}, locks: map[string]*memoryTx{}, orders: map[string][]string{},
		owners: map[string]string{}, offered: map[int]stamped{}}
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

func (v view) register(_ context.Context, _ string, r registration, _ time.Duration) (registration, error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.name = cmp.Or(v.name, r)
	return v.name, nil
}

func (v view) registered(ctx context.Context, name string, idle time.Duration) (registration, error) {
	return v.register(ctx, name, registration{}, idle)
}

func (v view) database() Database { return Database{names: v, store: v.backend()} }

func (v view) backend() backend { return backend{v, v, v} }

func (v view) members(ctx context.Context, name string) (all []memberLease, err error) {
	err = v.p.call(ctx, func() error {
		v.mu.Lock()
		defer v.mu.Unlock()
		for _, n := range slices.Sorted(maps.Keys(v.memory.members)) {
			s := v.memory.members[n]
			s.expired = time.Now().After(s.until)
			all = append(all, s.memberLease)
		}
		return nil
	})
	return all, err
}

func (v view) take(ctx context.Context, m member, lease time.Duration) (top int64, ok bool, err error) {
	err = v.p.call(ctx, func() error {
		v.await(func() bool {
			for t := range v.open {
				if t.row.member == m.number && time.Since(t.inserted) > v.idle { // idle_in_transaction_session_timeout
					t.end(false)
				}
			}
			for t := range v.open {
				if t.row.member == m.number {
					return false
				}
			}
			return true
		})
		defer v.mu.Unlock()
		before := int64(0)
		if s := v.memory.members[m.number]; s != nil {
			before = s.generation
		}
		if ok = before == m.generation-1; ok {
			v.top++
			top = v.top
			v.memory.members[m.number] = &seat{memberLease: memberLease{member: m}, until: time.Now().Add(lease)}
		}
		return nil
	})
	return top, ok, err
}

// change runs f if the member has that generation.
func (v view) change(ctx context.Context, m member, f func(s *seat)) (ok bool, err error) {
	err = v.p.call(ctx, func() error {
		v.mu.Lock()
		defer v.mu.Unlock()
		s := v.memory.members[m.number]
		if ok = s != nil && s.member == m; ok {
			f(s)
		}
		return nil
	})
	return ok, err
}

func (v view) renew(ctx context.Context, m member, lease time.Duration) (bool, error) {
	return v.change(ctx, m, func(s *seat) { s.until = time.Now().Add(lease) })
}

func (v view) release(ctx context.Context, m member, unsent bool) error {
	_, err := v.change(ctx, m, func(s *seat) { s.released, s.until = !unsent, time.Time{} })
	return err
}

func (v view) current(ctx context.Context, m member) (bool, error) {
	ok, err := v.change(ctx, m, func(*seat) {})
	return ok || v.without == "second look", err
}

func (v view) landed(ctx context.Context, m member, n int64) (there bool, err error) {
	err = v.p.call(ctx, func() error {
		v.await(func() bool {
			for t := range v.open {
				if t.row.n == n && v.without != "lock of the look-up" {
					return false
				}
			}
			return true
		})
		defer v.mu.Unlock()
		there = slices.ContainsFunc(v.memory.rows, func(r saved) bool { return r.member == m.number && r.n == n })
		return nil
	})
	return there, err
}

func (v view) rows(ctx context.Context, m member, from, upTo int64, limit int) (rows []row, err error) {
	err = v.p.call(ctx, func() error {
		v.mu.Lock()
		defer v.mu.Unlock()
		for _, r := range v.memory.rows {
			if r.member == m.number && r.n > from && r.n <= upTo {
				r.olderUnknown = true
				rows = append(rows, r.row)
			}
		}
		slices.SortFunc(rows, func(a, b row) int { return int(a.n - b.n) })
		rows = rows[:min(limit, len(rows))]
		return nil
	})
	return rows, err
}

func (v view) older(ctx context.Context, m member, from, upTo int64) (map[int64][]place, error) {
	all := map[int64][]place{}
	return all, v.p.call(ctx, func() error {
		v.mu.Lock()
		defer v.mu.Unlock()
		for _, r := range v.memory.rows {
			if r.member == m.number && r.n > from && r.n <= upTo {
				all[r.n] = v.olderThan(m.number, r.n, r.keys)
			}
		}
		return nil
	})
}

func (v view) owner(_ context.Context, _, topic, group string) (string, bool, error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.owners[topic] == "" {
		v.owners[topic] = group
	}
	return v.owners[topic], false, nil
}

// newestOfOthers is the search of the insert that has drawn n. Unlike the sender's search, it also finds rows above n.
func (d *memory) newestOfOthers(number int, n int64, keys []int64) []place {
	if d.without == "numbers of other members" {
		return d.olderThan(number, n, keys)
	}
	return d.olderThan(number, math.MaxInt64, keys)
}

// olderThan returns the last row before below that has one of the keys, for each other member.
func (d *memory) olderThan(number int, below int64, keys []int64) (all []place) {
	if d.without == "older rows of other members" {
		return nil
	}
	shared := func(k int64) bool { return k != 0 && slices.Contains(keys, k) }
	for i := len(d.rows) - 1; i >= 0; i-- { // from the newest, so that few rows need their keys compared
		r := &d.rows[i]
		if r.member == number || r.n >= below {
			continue
		}
		at := slices.IndexFunc(all, func(p place) bool { return p.member == r.member })
		switch {
		case at < 0 && slices.ContainsFunc(r.keys, shared):
			all = append(all, place{r.member, r.n})
		case at >= 0 && r.n > all[at].n && slices.ContainsFunc(r.keys, shared):
			all[at].n = r.n
		}
	}
	return all
}

func (v view) first(ctx context.Context, name string, number int) (first int64, err error) {
	err = v.p.call(ctx, func() error {
		v.mu.Lock()
		defer v.mu.Unlock()
		for _, r := range v.memory.rows {
			if r.member == number && (first == 0 || r.n < first) {
				first = r.n
			}
		}
		return nil
	})
	return first, err
}

func (v view) backlog(context.Context, string) (map[int]waitingRows, error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	all := map[int]waitingRows{}
	for _, r := range v.memory.rows {
		w := all[r.member]
		all[r.member] = waitingRows{w.rows + 1, max(w.oldest, time.Since(r.at))}
	}
	return all, nil
}

func (v view) clear(ctx context.Context, m member, upTo int64) error {
	return v.p.call(ctx, func() error {
		v.mu.Lock()
		defer v.mu.Unlock()
		if s := v.memory.members[m.number]; s == nil || s.member != m {
			return nil
		}
		v.memory.rows = slices.DeleteFunc(v.memory.rows, func(r saved) bool { return r.member == m.number && r.n <= upTo })
		return nil
	})
}

func (view) lacksRight(context.Context) (string, error) { return "", nil }

func (view) writers(context.Context) ([]string, error) { return nil, errors.ErrUnsupported }

// locked is a statement that runs under the lock.
func (v view) locked(ctx context.Context, f func()) error {
	return v.p.call(ctx, func() error {
		v.mu.Lock()
		defer v.mu.Unlock()
		f()
		return nil
	})
}

func (v view) lastNumbers(ctx context.Context, _ string) (last, stored int64, err error) {
	err = v.locked(ctx, func() {
		last = v.top
		for _, r := range v.memory.rows {
			stored = max(stored, r.n)
		}
	})
	return last, stored, err
}

func (v view) raise(ctx context.Context, known int64, toClock bool) (drawn, last int64, err error) {
	err = v.locked(ctx, func() {
		v.top++
		drawn = v.top
		if !v.p.w.onlyUsage && (drawn <= known || toClock) {
			v.top = max(drawn, known, time.Now().UnixMicro())
		}
		last = v.top
	})
	return drawn, last, err
}

func (v view) draw(ctx context.Context, count int64) (last int64, err error) {
	err = v.locked(ctx, func() {
		v.top += count
		last = v.top
	})
	return last, err
}

func (v view) begin(ctx context.Context) (transaction, error) {
	t := &memoryTx{v: v, ctx: ctx}
	return t, v.p.call(ctx, func() error {
		v.mu.Lock()
		defer v.mu.Unlock()
		v.open[t] = true
		return nil
	})
}

// memoryTx is a transaction. It writes one order, whose key it locks, and one row.
type memoryTx struct {
	v          view
	ctx        context.Context
	key, value string
	row        saved
	inserted   time.Time // or entered
	entered    bool      // as a guest
	committed  bool
}

func (t *memoryTx) sqlTx() *sql.Tx { return nil }

// put adds an order.
func (t *memoryTx) put(key, value string) error {
	return t.v.p.call(t.ctx, func() error {
		t.v.await(func() bool { return t.v.locks[key] == nil || !t.v.open[t] })
		defer t.v.mu.Unlock()
		if t.v.open[t] {
			t.v.locks[key], t.key, t.value = t, key, value
		}
		return nil
	})
}

func (t *memoryTx) insert(ctx context.Context, e entry) (r row, ok bool, err error) {
	v, m, keys, records := t.v, e.member, e.keys, e.records
	err = v.p.call(ctx, func() error {
		v.mu.Lock()
		defer v.mu.Unlock()
		if !v.open[t] {
			return errors.New("the transaction has ended")
		}
		s := v.memory.members[m.number]
		if ok = s != nil && s.member == m || v.without == "generation"; ok {
			v.top++
			r = row{n: v.top, records: records, olderUnknown: v.top%2 == 0} // every other one is above READ COMMITTED
			if !r.olderUnknown {
				r.older = v.newestOfOthers(m.number, r.n, keys)
			}
			t.row, t.inserted = saved{row: row{n: r.n, records: records}, member: m.number, keys: keys, at: time.Now()}, time.Now()
		}
		return nil
	})
	return r, ok, err
}

func (t *memoryTx) raiseToClock(ctx context.Context, _ time.Duration) error {
	_, _, err := t.v.raise(ctx, 0, true)
	return err
}

func (t *memoryTx) holds(context.Context, string, string) (bool, error) { return true, nil }

func (t *memoryTx) advance(_ context.Context, _ string, to position, _ int64) (bool, error) {
	if err := t.put(fmt.Sprint(to.key, " ", to.partition, " ", to.incarnation), fmt.Sprint(to.next)); err != nil {
		return false, err
	}
	t.v.mu.Lock()
	defer t.v.mu.Unlock()
	return !slices.Contains(t.v.orders[t.key], t.value), nil
}

// end is called with the lock.
func (t *memoryTx) end(commit bool) {
	d := t.v.memory
	if !d.open[t] {
		return
	}
	t.committed = commit
	if commit {
		if t.row.n > 0 {
			d.rows = append(d.rows, t.row)
		}
		d.orders[t.key] = append(d.orders[t.key], t.value)
	}
	delete(d.open, t)
	if d.locks[t.key] == t {
		delete(d.locks, t.key)
	}
}

func (t *memoryTx) Commit() error {
	v, ended := t.v, false
	finish := func(commit bool) func() {
		return func() {
			v.mu.Lock()
			defer v.mu.Unlock()
			ended = v.open[t]
			t.end(commit)
		}
	}
	switch v.p.chance(8 * v.p.w.calm) {
	case 0: // the connection breaks, and the server gets the commit later
		if v.without == "second look" || v.without == "fate of the transaction" { // what it is for is rare otherwise
			v.p.stand(3 * lease)
		}
		time.AfterFunc(v.p.upTo(100*time.Millisecond), finish(true))
		return errNoResponse
	case 1: // the server notices later that the connection is gone
		time.AfterFunc(v.p.upTo(100*time.Millisecond), finish(false))
		return errNoResponse
	}
	err := v.p.call(t.ctx, func() error { finish(true)(); return nil })
	if err == nil && !ended {
		err = errors.New("the transaction has ended")
	}
	return err
}

func (t *memoryTx) Rollback() error { // a process that is gone has its transactions rolled back, too
	time.AfterFunc(t.v.p.upTo(time.Millisecond), func() {
		t.v.mu.Lock()
		defer t.v.mu.Unlock()
		t.end(false)
	})
	return nil
}
