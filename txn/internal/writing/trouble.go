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

func (t *trouble) isRecent(now time.Time) bool {
	return t.err != nil && now.Sub(t.last) <= troubleLasts
}

func (t *trouble) isRepeated() bool { return t.last.Sub(t.since) >= repeatedAfter }

// Wait is a lack of progress that no single session sees, because it spans transactions or sessions.
type Wait struct {
	Topic string // empty if it concerns all
	Since time.Time
	Err   error
}

// Waits returns the writer's own waits.
func (m *Machine) Waits(now time.Time) (list []Wait) {
	if t := &m.trouble; t.isRecent(now) && (t.isRepeated() || m.calls > 0) {
		list = append(list, Wait{Since: t.since, Err: t.err})
	}
	for topic, t := range m.refused {
		if t.isRecent(now) && t.isRepeated() {
			list = append(list, Wait{Topic: topic, Since: t.since, Err: t.err})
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
