//go:build explore

package sdk

import (
	"errors"
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/consumer"
)

// subscription is a group, or a consumer without one. It has to handle every record of the input, unless there is an
// excuse. world.mu guards it.
type subscription struct {
	group     string
	first     map[int]int // by id: the how-manieth record it was, when it was first handled
	plain     map[int]bool
	piped     map[int]int // by id: the life of the output when a pipeline last handled the record
	dead      map[int]bool
	retried   map[int]bool     // it has been in a retry topic
	dropped   map[int]bool     // it was deleted there, or the program has rejected it
	sentBack  map[int]bool     // its dead letter was, and no handler has got it since
	reasons   map[int][]string // the errors that it has had
	due       map[int]due
	excused   map[[2]int]int64 // by life and partition: records below this offset need not be handled
	begun     map[[2]int]bool  // by life and partition: the group has an offset
	soughtEnd map[int32]bool
	skips     []skip
	rewound   bool // it may have gone back, so records may come twice and out of order
	told      int  // the life of the input when the program last heard of a replaced topic
}

// skip is a jump of the position that the program did not request.
type skip struct {
	p     *process
	at    time.Time
	event consumer.Event
}

func (w *world) subscriptionName(who int) string {
	if w.TwoGroups || !w.joins() {
		return groupNames[who]
	}
	return groupNames[0]
}

func (w *world) subscribe(who int) *subscription {
	w.mu.Lock()
	defer w.mu.Unlock()
	name := w.subscriptionName(who)
	if w.subscriptions[name] == nil || !w.hasGroup() {
		w.subscriptions[name] = &subscription{group: name, first: map[int]int{}, plain: map[int]bool{}, piped: map[int]int{},
			dead: map[int]bool{}, excused: map[[2]int]int64{}, begun: map[[2]int]bool{}, soughtEnd: map[int32]bool{},
			retried: map[int]bool{}, dropped: map[int]bool{}, sentBack: map[int]bool{}, reasons: map[int][]string{},
			due: map[int]due{}}
	}
	return w.subscriptions[name]
}

func (s *subscription) outputOf(in *input) string { return fmt.Sprintf("%s %d", s.group, in.id) }

func (s *subscription) note(in *input, piped bool, outputLife int) {
	if s.first[in.id] == 0 {
		s.first[in.id] = len(s.first) + 1
	}
	if piped {
		s.piped[in.id] = outputLife
	} else {
		s.plain[in.id] = true
	}
}

func (s *subscription) excuse(life int, partition int32, below int64) {
	key := [2]int{life, int(partition)}
	s.excused[key] = max(s.excused[key], below)
}

// startsAt excuses the records before a group that starts at Latest. No event reports that start, and until the group
// has an offset each member starts again.
func (w *world) startsAt(s *subscription, life int, partition int32, offset int64) {
	if w.From == "latest" && w.commits() && !s.begun[[2]int{life, int(partition)}] {
		s.excuse(life, partition, offset)
	}
}

func (r *reader) committed(e consumer.CommitEvent) {
	w := r.w
	w.mu.Lock()
	defer w.mu.Unlock()
	for tp, offset := range e.Offsets {
		if tp.Topic == inputTopic {
			if e.Err == nil {
				r.committedTo[tp.Partition] = offset.At
			}
			if w.startsAt(r.sub, w.input.life, tp.Partition, offset.At); e.Err == nil && w.input.exists() {
				r.sub.begun[[2]int{w.input.life, int(tp.Partition)}] = true
			}
		}
	}
}

// owes reports whether the subscription has to handle a record.
func (w *world) owes(s *subscription, in *input) bool {
	skipped := in.offset < s.excused[[2]int{in.life, int(in.partition)}] || s.dropped[in.id]
	return !skipped && !(in.aborted && w.Committed)
}

// waiting returns the first record of a partition that is owed and not handled, or nil.
func (w *world) waiting(s *subscription, partition int32) *input {
	for _, in := range w.input.logs[partition] {
		if w.awaits(s, in) {
			return in
		}
	}
	return nil
}

// awaits reports whether a record is owed and not handled.
func (w *world) awaits(s *subscription, in *input) bool {
	return s.first[in.id] == 0 && !s.dead[in.id] && w.owes(s, in)
}

// identify checks that a record was written like this, and may be read.
func (w *world) identify(rec consumer.Record) *input {
	id := idOf(rec.Value)
	if id < 0 || id >= len(w.records) {
		w.failLocked("safety: a record that was never written", "", "%v@%d", rec.TopicPartition(), rec.Offset)
		return nil
	}
	in := w.records[id]
	if in.partition != rec.Partition || (in.offset >= 0 && in.offset != rec.Offset && !in.redriven) {
		w.failLocked("safety: a record is in the wrong place", "", "%v came as %v@%d", in, rec.TopicPartition(), rec.Offset)
	}
	var intercepted byte
	if w.Intercept {
		intercepted = 1
	}
	if wrong := w.changed(in, rec.Key, rec.Value, string(rec.Headers.Get(idHeader)), intercepted); wrong != "" {
		w.failLocked("safety: a handler gets a changed record", wrong, "%v", in)
	}
	if in.aborted && w.Committed {
		w.failLocked("safety: an aborted record was read", "", "%v", in)
	}
	return in
}

// checkReplaced checks that a consumer with ReplacedStop does not pass from one life of a topic to the next without a
// word.
func (r *reader) checkReplaced(in *input) {
	w := r.w
	if w.retries() && in.life < w.input.life {
		return // it may come from a retry topic, and then says nothing of what the consumer has read
	}
	if r.life >= 0 && in.life > r.life && r.sub.told <= r.life && !w.Adopt && !w.shares() && !r.sub.rewound && w.alone(r) {
		w.failLocked("silence: a replaced topic is read on", "", "%v is of a new topic, and ReplacedStop has not halted", in)
	}
	r.life = max(r.life, in.life)
}

// alone reports whether no step can have taken the partitions from the consumer while the topic was replaced.
func (w *world) alone(r *reader) bool {
	for _, s := range w.program.Steps {
		if s.Do == "resubscribe" || s.Do == "read" && s.Who != r.p.who && w.subscriptionName(s.Who) == r.sub.group {
			return false
		}
	}
	return true
}

// event takes the excuses from what the consumer reports, and checks that the report is true.
func (r *reader) event(e consumer.Event) {
	w, s := r.w, r.sub
	w.mu.Lock()
	defer w.mu.Unlock()
	r.track(e)
	w.result.reached["event: "+e.Kind.String()]++
	if e.Kind != consumer.EventRetrying && e.Kind != consumer.EventReplica || *requests {
		w.logLocked("%s: event %v %v %d -> %d %s", clientID(r.p.who), e.Kind, e.TopicPartition, e.Old.Offset,
			e.New.Offset, e.Reason)
	}
	if e.Kind == consumer.EventReplaced || errors.Is(e.Err, consumer.ErrTopicReplaced) {
		s.told = w.input.life
	}
	if e.Topic != inputTopic {
		return
	}
	switch e.Kind {
	case consumer.EventStarted, consumer.EventReset:
		asked := e.Kind == consumer.EventStarted && s.soughtEnd[e.Partition]
		if e.Where == consumer.Latest && (asked || w.From == "latest" || w.From == "nearest") {
			s.excuse(w.input.life, e.Partition, e.New.Offset)
		}
		if e.Kind == consumer.EventReset {
			s.rewound = true
			if e.Old.Offset >= 0 && e.New.Offset > e.Old.Offset {
				s.skips = append(s.skips, skip{r.p, time.Now(), e})
			}
		}
	case consumer.EventTruncated:
		if w.input.life == 0 { // no step elects a leader that lacks acknowledged records
			w.failLocked("truth: truncation is reported where nothing was cut", "", "%v", e.Err)
		}
	}
}
