package memory

import "time"

// The limits on fetching ahead are for the whole consumer, and the budget is for the whole client. The backlog of one
// slow topic can use up both for hours. So one rule stands above them: a topic that runs out of records gets a small
// fetch, and its records are decoded, whatever holds the memory.

// Topic is what a consumer has of one topic, in bytes.
type Topic struct {
	Ready int64 // the application can continue with these: they wait only for a worker, or to be decoded
	Held  int64 // all that is fetched and not finished, even after a stuck record or in a paused partition

	Holds bool // see Topics.Holds
	// KeptUp says that the topic is no cause of the shortage: it has had no backlog since that began, or has finished its
	// last records within Quickly.
	KeptUp bool
}

// Quickly is the time of a slow call or two, for which a quick topic may have to wait.
const Quickly = 2 * time.Second

// ExpectFor is how long a fetch counts for Topics.Expected. A silent broker must not hold up the topics of the others, and
// a topic that has waited that long must still be able to finish Quickly.
const ExpectFor = Quickly / 2

// Cost returns what so many decoded records of that size count for in a Topic.
func Cost(records, recordBytes int64) int64 { return records * (recordBytes + slotBytes) }

// Topics is the state in which the rule is applied.
type Topics struct {
	Use              // its Budget is zero if there is none
	Ahead      int64 // how many bytes the consumer fetches ahead
	Partitions int
	// Expected is how many further topics the fetches in flight may make holders. That is costly to find out, and matters
	// only for MayDecode, while MayGetCrowded is true.
	Expected int

	count, holders, holdersThatKeptUp int
}

// fewHolders is the number of topics up to which the rule goes before the budget. A broker sends at least one whole
// batch, however small the fetch is, and one batch of each of hundreds of topics could be many times the budget. The
// topics that have kept up count apart, so that slow ones cannot crowd them out. With more slow topics than this,
// a quick one would wait for the default number of workers anyway.
const fewHolders = 16

// room returns the bytes that the topics divide. Under a budget, that is the sixteenth above the limit of backlogs.
func (s Topics) room() int64 {
	if s.Budget > 0 {
		return min(s.Ahead/8, s.sixteenths(1))
	}
	return s.Ahead / 8
}

// Holds reports whether a topic with so many bytes in memory is a holder. One that keeps up with its traffic is none.
func (s Topics) Holds(held int64) bool { return held > s.room()/fewHolders/4 }

// Add counts a topic that the consumer reads.
func (s *Topics) Add(t Topic) {
	s.count++
	if t.Holds {
		s.holders++
	}
	if t.Holds && t.KeptUp {
		s.holdersThatKeptUp++
	}
}

func (s Topics) several() bool { return s.count > 1 }

// rivals returns how many other topics of its kind are holders.
func (s Topics) rivals(t Topic) int {
	n := s.holders
	if t.KeptUp {
		n = s.holdersThatKeptUp
	}
	if t.Holds {
		n--
	}
	return n
}

// share returns how many bytes a topic may hold, whatever the others do.
func (s Topics) share(t Topic) int64 { return max(s.room()/int64(max(s.rivals(t), 1)), 2) }

// Low returns the ready bytes below which a topic runs out. They have to last until the next response: a topic with
// nothing ready loses its workers to the slow calls of others. A quick topic empties its share many times in a burst,
// and waits for a worker each time, so it keeps all of it filled.
func (s Topics) Low(t Topic) int64 {
	if t.KeptUp {
		return s.share(t)
	}
	return s.share(t) / 2
}

// SmallFetch returns the size of a small fetch from one of so many brokers.
func (s Topics) SmallFetch(brokers int) int64 { return max(s.Low(Topic{})/int64(max(brokers, 1)), 1) }

// hasRoom reports whether the budget has room for small fetches. If other consumers hold most of it, this one may
// use up the rest.
func (s Topics) hasRoom() bool {
	return s.Client < s.sixteenths(13) || (s.Own < s.sixteenths(8) && s.Client < s.Budget)
}

// MayGetCrowded reports whether further holders could make the budget go before the rule.
func (s Topics) MayGetCrowded() bool { return s.count > fewHolders && !s.hasRoom() }

// awaitsRivals reports whether a topic may be one of few holders only because its response was the first to arrive. The
// other responses count as resident already, so a batch of each of those holders would come on top of them.
func (s Topics) awaitsRivals(t Topic) bool {
	return !t.KeptUp && s.Expected > 0 && s.holders+s.Expected > fewHolders
}

// Serves reports whether a topic gets more records although the memory is used up. A topic whose own records hold the
// memory does not, or stuck handlers would have no limit.
func (s Topics) Serves(t Topic) bool {
	hasShare := t.Held < s.share(t)
	switch {
	case t.Ready >= s.Low(t):
		return false
	case s.Budget == 0:
		return hasShare
	case s.hasRoom(): // so stuck partitions may hold a quarter of the budget
		return t.Held < 4*s.room()
	}
	return hasShare && s.rivals(t) < fewHolders
}

// ServesSmallLags reports whether a topic that Serves has to refuse still gets the partitions for which IsSmall is true.
func (s Topics) ServesSmallLags(t Topic) bool {
	return s.Client < s.Budget && (!s.Full() || t.Held < s.share(t))
}
