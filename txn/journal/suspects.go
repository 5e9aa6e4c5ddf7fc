package journal

import (
	"errors"
	"slices"
	"strings"
	"sync"

	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn/journal/internal/sending"
)

// A held unit is tried about once a second. Aborted records stay in their topics, where they fill the disk, and where
// readers of uncommitted records see them. So an attempt begins with the records that Kafka is likely to reject, and
// writes the others only after those are accepted.

// suspects are the records that Kafka has rejected in a session, as indexes in their unit. A unit goes by its first row.
type suspects struct {
	of    map[sending.ID][]int
	count int // of all indexes
}

// maxSuspects bounds those in memory. A unit that is forgotten writes the records of one topic once more.
const maxSuspects = 1 << 16

// find returns the indexes of the records that go first, in ascending order. Without a memory of the unit, they are all
// records of the topic that its reason names.
//
// If they would overtake other records of their topic, they need a transaction of their own, which is then aborted.
func (s *suspects) find(units []sending.Unit) (first []int, overtakes bool) {
	if len(units) != 1 {
		return nil, false
	}
	u := &units[0]
	known := s.of[u.IDs[0]]
	if len(known) == 0 || known[len(known)-1] >= len(u.Records) { // an operator may have deleted a row
		return recordsOf(u.Records, rejectingTopic(u.Held)), false
	}
	ofTopic := recordsOf(u.Records, u.Records[known[0]].Topic)
	return known, len(known) > len(ofTopic) || !slices.Equal(known, ofTopic[:len(known)])
}

// note replaces what is known of a unit that was sent alone.
func (s *suspects) note(units []sending.Unit, rejected []int) {
	if len(units) != 1 || len(units[0].Records) < 2 {
		return
	}
	id := units[0].IDs[0]
	s.count -= len(s.of[id])
	delete(s.of, id)
	if len(rejected) == 0 {
		return
	}
	if s.of == nil || s.count+len(rejected) > maxSuspects {
		*s = suspects{of: map[sending.ID][]int{}}
	}
	s.of[id], s.count = rejected, s.count+len(rejected)
}

func recordsOf(records []producer.Record, topic string) (indexes []int) {
	if topic == "" {
		return nil
	}
	for i := range records {
		if records[i].Topic == topic {
			indexes = append(indexes, i)
		}
	}
	return indexes
}

// rejectingTopic returns the topic that a text of reasonOf names, or "".
func rejectingTopic(reason string) string {
	rest, namesTopic := strings.CutPrefix(reason, `topic "`)
	if !namesTopic {
		return ""
	}
	topic, _, _ := strings.Cut(rest, `"`)
	return topic
}

// errAccepted aborts a transaction that has only tried the suspects.
var errAccepted = errors.New("journal: Kafka accepts the records that it had rejected")

// rejections gathers the results of one transaction's records.
type rejections struct {
	mu      sync.Mutex
	first   *sending.Rejection
	indexes []int // of the records with that rejection, each in its unit; a batch fails as a whole
}

func (r *rejections) add(found *sending.Rejection, index int) {
	if found == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.first == nil {
		r.first = found
	}
	if *r.first == *found {
		r.indexes = append(r.indexes, index)
	}
}

func (r *rejections) result() (first *sending.Rejection, indexes []int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.first, slices.Compact(slices.Sorted(slices.Values(r.indexes)))
}
