package order

// Latest finds the records that are taken after a later one of their key. A backlog would have had them in another
// order. The zero value is ready for use.
type Latest struct {
	recent, older map[uint64]sighting
	olderSince    int64 // the lowest event time in older. Keys from before it may be forgotten
	recentSince   int64 // the same for recent
	highest       Place // of all that were remembered
}

type sighting struct {
	Place
	log any
}

// latestKeys is the size of each of the two maps. Both take about 1 MB when they are full.
const latestKeys = 8192

// IsLate reports whether a later place of a key was remembered, or may have been. Within one log the offsets have fixed
// the order, so that does not count. log is nil for a record that has none.
func (l *Latest) IsLate(key uint64, e Place, log any, remember bool) (late bool) {
	if e.isBefore(l.highest) {
		last, known := l.recent[key]
		if !known {
			last, known = l.older[key]
		}
		if known && e.isBefore(last.Place) {
			return log == nil || log != last.log
		}
		late = !known && e.Time < l.olderSince
	}

	if remember {
		l.remember(key, sighting{e, log})
	}
	return late
}

func (l *Latest) remember(key uint64, s sighting) {
	if l.recent == nil {
		l.recent = map[uint64]sighting{}
	}
	if len(l.recent) == 0 || s.Time < l.recentSince {
		l.recentSince = s.Time
	}
	if l.highest.isBefore(s.Place) {
		l.highest = s.Place
	}
	l.recent[key] = s

	if len(l.recent) == latestKeys {
		if l.older != nil {
			l.olderSince = l.recentSince
		}
		clear(l.older)
		l.older, l.recent = l.recent, l.older
	}
}
