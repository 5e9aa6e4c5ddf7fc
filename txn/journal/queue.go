package journal

import (
	"cmp"
	"math"
	"slices"
)

// queue decides which rows a member may send next. It does no I/O, and its sender holds the lock.
//
// The database is the real queue. This one caches the newest rows, so that they need not be read back, and tracks which
// numbers may still be committed.
type queue struct {
	top   int64            // the highest number that is known to be committed
	sent  int64            // all rows up to it are in Kafka
	gap   int64            // rows up to it may be missing in ready; the database has them
	open  map[*ticket]bool // transactions that may commit a row
	ready []row            // committed, above gap, in the order of their numbers
	bytes int              // of memory that ready holds
	crowd int              // rows and tickets when Kafka last committed: the expected size of a batch
	hasty bool             // ignore open tickets; tests set it to show that they are needed
	waits map[int64]func() // called when the row of that number is in Kafka

	inherited int64 // rows up to it are those of earlier holders
	tried     int64 // the last row of the latest Kafka transaction
	drawn     int64 // the highest result of unused
}

// ticket is a database transaction from the insert of its row to its end.
type ticket struct {
	bound int64 // its row will have a higher number than this
	floor int64 // a number up to it shows that the database has gone back
	n     int64 // of its row; 0 until that is known
}

// row is a row of the journal: the records of one call of Do.
type row struct {
	n       int64
	records []byte
	older   []place // rows of other members that go first

	olderUnknown bool // older still has to be looked up
}

// memory estimates the bytes that a row holds. Most of those of a small row are not its records.
func (r row) memory() int { return cap(r.records) + 16*cap(r.older) + 80 }

// place identifies a row of any member.
type place struct {
	member int
	n      int64
}

// maxReady bounds the bytes in ready. Rows above it are read back from the database.
const maxReady = 16 << 20

func newQueue(top int64) queue {
	return queue{top: top, gap: top, inherited: top, open: map[*ticket]bool{}, waits: map[int64]func(){}}
}

// enter is called before a row is inserted. The database gives the row a higher number than all that are committed.
func (q *queue) enter() *ticket {
	t := &ticket{bound: q.top, floor: q.top}
	q.open[t] = true
	return t
}

// unused returns n, or a higher number if a call that was rolled back has had n. It leaves a number that has gone back
// for numbered to refuse.
func (q *queue) unused(t *ticket, n int64) int64 {
	if n <= t.floor {
		return n
	}
	q.drawn = max(n, q.drawn+1)
	return q.drawn
}

// numbered notes the number that the database has chosen. It returns false if the row must not be committed: it would
// count as sent, overtake an older row, or be taken for the row of another call.
func (q *queue) numbered(t *ticket, r row) bool {
	_, cached := q.search(r.n)
	if cached || r.n <= t.floor || slices.ContainsFunc(r.older, func(o place) bool { return r.n <= o.n }) {
		return false
	}
	for other := range q.open {
		if other.n == r.n {
			return false
		}
	}
	t.n, t.bound = r.n, r.n-1
	return true
}

func (q *queue) search(n int64) (at int, found bool) {
	return slices.BinarySearchFunc(q.ready, n, func(r row, n int64) int { return cmp.Compare(r.n, n) })
}

// witnessed returns the number up to which the witnesses prove that rows are sent. foreign is the highest one that
// neither this holder nor an earlier one can have written, or 0. It says nothing about this holder's rows.
func (q *queue) witnessed(witnesses []int64) (sent, foreign int64) {
	for _, n := range witnesses {
		if n > max(q.inherited, q.sent) && n != q.tried {
			foreign = max(foreign, n)
			n = q.inherited
		}
		sent = max(sent, n)
	}
	return sent, foreign
}

// committed ends a ticket whose transaction has committed.
func (q *queue) committed(t *ticket, r row) {
	delete(q.open, t)
	q.top = max(q.top, r.n)
	if r.n <= q.gap {
		return
	}
	q.bytes += r.memory()
	if q.bytes > maxReady {
		q.forget()
		return
	}
	at, _ := q.search(r.n)
	q.ready = slices.Insert(q.ready, at, r)
}

// settled notes that guests can commit no more rows up to n. The queue of an offered member has no tickets and no copies.
func (q *queue) settled(n int64) {
	q.top = max(q.top, n)
	q.gap = q.top
}

// watch calls done once the committed row n is in Kafka, unless unwatch comes first.
func (q *queue) watch(n int64, done func()) {
	if n <= q.sent {
		done()
		return
	}
	q.waits[n] = done
}

func (q *queue) unwatch(n int64) { delete(q.waits, n) }

// rolledBack ends a ticket whose transaction has left no row.
func (q *queue) rolledBack(t *ticket) { delete(q.open, t) }

// forget drops the copies: all rows that are not known to be sent are read from the database.
func (q *queue) forget() {
	q.gap = q.top
	q.ready = nil
	q.bytes = 0
}

// safe returns the number up to which no open transaction can still commit a row.
func (q *queue) safe() int64 {
	least := int64(math.MaxInt64)
	if !q.hasty {
		for t := range q.open {
			least = min(least, t.bound)
		}
	}
	return least
}

// missing returns the rows that have to be read from the database next: those above from, up to upTo. ok is false if there are
// none, or if they have to wait for open transactions.
func (q *queue) missing() (from, upTo int64, ok bool) {
	upTo = min(q.gap, q.safe())
	return q.sent, upTo, q.sent < upTo
}

// next returns the rows that can be sent now, at most limit bytes of them but at least one.
func (q *queue) next(limit int) []row {
	if q.sent < q.gap {
		return nil
	}
	safe, size := q.safe(), 0
	for i, r := range q.ready {
		size += len(r.records)
		if r.n > safe || (i > 0 && size > limit) {
			return slices.Clone(q.ready[:i])
		}
	}
	return slices.Clone(q.ready)
}

// arrived notes that all rows up to n are in Kafka.
func (q *queue) arrived(n int64) {
	if n <= q.sent {
		return
	}
	q.sent, q.crowd = n, len(q.ready)+len(q.open)
	i := 0
	for ; i < len(q.ready) && q.ready[i].n <= n; i++ {
		q.bytes -= q.ready[i].memory()
	}
	q.ready = slices.Delete(q.ready, 0, i)
	for at, done := range q.waits {
		if at <= n {
			delete(q.waits, at)
			done()
		}
	}
}

// gathered reports whether to stop waiting for more rows: as many are ready as there were callers, or enough for a
// transaction.
func (q *queue) gathered() bool {
	return len(q.ready) >= q.crowd || q.bytes >= maxBatch || q.sent < q.gap
}

// idle reports whether no database transaction is open, and all committed rows are in Kafka.
func (q *queue) idle() bool { return len(q.open) == 0 && q.sent >= q.top }
