package order

// Latest finds the records that are taken after a later one of their key. A backlog would have had them in another
// order. The zero value is ready for use.
type Latest struct {
	recent, older map[uint64]sighting
	olderSince    int64 // the lowest event time in older. Keys from before it may be forgotten
	recentSince   int64 // the same for recent
}

type sighting struct {
	Place
	log any
}

// latestKeys is the size of each of the two maps. Both take about 1 MB when they are full.
const latestKeys = 8192

// IsLate reports whether a later place of a key was remembered, or may have been. Within one log the offsets have fixed
// the order, so that does not count. log is nil for a record that has none.
func (l *Latest) IsLate(key uint64, e Place, log any, remember bool) bool {
	last, known := l.recent[key]
	if !known {
		last, known = l.older[key]
	}
	if e.isBefore(last.Place) && known {
		return log == nil || log != last.log
	}

	if l.recent == nil {
		l.recent = map[uint64]sighting{}
		l.recentSince = Never
	}
	if remember {
		l.recent[key] = sighting{e, log}
		l.recentSince = min(l.recentSince, e.Time)
	}
	if len(l.recent) == latestKeys {
		if l.older != nil {
			l.olderSince = l.recentSince
		}
		l.older, l.recent = l.recent, nil
	}
	return !known && e.Time < l.olderSince
}
