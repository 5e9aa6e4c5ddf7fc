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
	log uint64
}

// latestKeys is the size of each of the two maps. Both take about 1 MB when they are full.
const latestKeys = 8192

// Lateness says whether a later place of a key was remembered, or may have been.
type Lateness struct {
	Late    bool
	By      int64 // how much later that place is; if its key is forgotten, as much as is known
	SameLog bool  // both records are of one log, whose offsets have fixed their order
}

// IsLate is Compare for a record that has no log.
func (l *Latest) IsLate(key uint64, e Place, remember bool) bool {
	return l.Compare(key, e, 0, remember).Late
}

// Compare compares the place of a record with the latest of its key. log is a hash, and zero for a record that has none.
func (l *Latest) Compare(key uint64, e Place, log uint64, remember bool) (result Lateness) {
	if e.isBefore(l.highest) {
		last, known := l.recent[key]
		if !known {
			last, known = l.older[key]
		}
		if known && e.isBefore(last.Place) {
			return Lateness{Late: true, By: last.Time - e.Time, SameLog: log != 0 && log == last.log}
		}
		if !known && e.Time < l.olderSince {
			result = Lateness{Late: true, By: l.olderSince - e.Time}
		}
	}

	if remember {
		l.remember(key, sighting{e, log})
	}
	return result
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
