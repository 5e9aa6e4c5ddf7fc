package pump

// turns decides which claim delivers next, and whether it delivers a new record or a released one. Claims take turns in
// both lines. A record that was released n times is followed by up to n new ones. So records that fail for ever take
// less and less of the application's time, and none is left out.
type turns[T any] struct {
	fresh, released line[T]
	owed            int // new records that go before the next released one
}

// A line holds the claims that may have a record of one kind, each once.
type line[T any] struct {
	first, last *place[T]
}

// A place is where a claim stands in a line.
type place[T any] struct {
	tracker *deliveryTracker[T]
	next    *place[T]
	queued  bool
}

// join adds a claim at the end, and reports whether it was not in the line before.
func (l *line[T]) join(p *place[T]) bool {
	if p.queued {
		return false
	}
	p.queued = true
	if l.first == nil {
		l.first = p
	} else {
		l.last.next = p
	}
	l.last = p
	return true
}

// leave removes the first claim. The line is not empty.
func (l *line[T]) leave() *place[T] {
	p := l.first
	l.first = p.next
	p.next, p.queued = nil, false
	if l.first == nil {
		l.last = nil
	}
	return p
}

// head returns the first claim that has a record, or nil. The claims before it leave the line.
func (l *line[T]) head(has func(*deliveryTracker[T]) bool) *deliveryTracker[T] {
	for l.first != nil {
		if t := l.first.tracker; has(t) {
			return t
		}
		l.leave()
	}
	return nil
}

// rotate moves the first claim to the end.
func (l *line[T]) rotate() {
	if l.first != l.last {
		l.join(l.leave())
	}
}

// deliver delivers the record whose turn it is, and reports whether there was one. A released record gets the turn of a
// new one only if the reader is dry.
func (q *turns[T]) deliver(add func(*T, Handle), dry bool) bool {
	fresh := q.fresh.head((*deliveryTracker[T]).hasFresh)
	mayRepeat := q.owed == 0 || (fresh == nil && dry)
	if mayRepeat && q.anyReleased() {
		releases := q.released.first.tracker.deliverReleased(add)
		q.owed = min(releases, Chunk)
		q.released.rotate()
		return true
	}
	if fresh == nil {
		return false
	}
	fresh.deliver(add)
	q.owed = max(q.owed-1, 0)
	q.fresh.rotate()
	return true
}

func (q *turns[T]) anyFresh() bool { return q.fresh.head((*deliveryTracker[T]).hasFresh) != nil }
func (q *turns[T]) anyReleased() bool {
	return q.released.head((*deliveryTracker[T]).hasReleased) != nil
}
