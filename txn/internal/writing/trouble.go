package writing

import "time"

// trouble is a run of failures without a commit. It outlasts its calls: with short deadlines, no call gets old although
// nothing is ever written.
type trouble struct {
	since, last time.Time
	err         error
}

// These times are those of a producer's partitions.
const (
	troubleLasts  = time.Minute      // after its last failure
	repeatedAfter = 10 * time.Second // from then on, it counts even while no call waits
)

func (t *trouble) note(now time.Time, err error) {
	if !t.isRecent(now) {
		t.since = now
	}
	t.last, t.err = now, err
}

// persist notes that a caller has given up. A failed start takes a minute, so its failures alone would be no run.
func (t *trouble) persist(now time.Time) {
	if t.isRecent(now) {
		t.last = now
	}
}

func (t *trouble) isRecent(now time.Time) bool {
	return t.err != nil && now.Sub(t.last) <= troubleLasts
}

func (t *trouble) isRepeated() bool { return t.last.Sub(t.since) >= repeatedAfter }

type troubles[K comparable] map[K]*trouble

func (all *troubles[K]) note(key K, now time.Time, err error) {
	if *all == nil {
		*all = troubles[K]{}
	}
	if (*all)[key] == nil {
		(*all)[key] = new(trouble)
	}
	(*all)[key].note(now, err)
}

// Unavailable reports that a call cannot join, because a partition has no leader.
func (m *Machine) Unavailable(now time.Time, to Target, err error) { m.unavailable.note(to, now, err) }

// Wait is a lack of progress that no single session sees, because it spans transactions or sessions.
type Wait struct {
	Target // without a topic if it concerns all
	Since  time.Time
	Err    error
}

// Waits returns the writer's own waits.
func (m *Machine) Waits(now time.Time) (list []Wait) {
	if t := &m.trouble; t.isRecent(now) && (t.isRepeated() || m.calls > 0) {
		list = append(list, Wait{Target: Target{Partition: -1}, Since: t.since, Err: t.err})
	}
	for topic, t := range m.refused {
		if t.isRecent(now) && t.isRepeated() {
			list = append(list, Wait{Target: Target{topic, -1}, Since: t.since, Err: t.err})
		}
	}
	for to, t := range m.unavailable {
		if t.isRecent(now) && t.isRepeated() {
			list = append(list, Wait{Target: to, Since: t.since, Err: t.err})
		}
	}
	return list
}

// LastError returns the error of the last transaction or start, if that has failed recently.
func (m *Machine) LastError(now time.Time) error {
	if !m.trouble.isRecent(now) {
		return nil
	}
	return m.trouble.err
}
