package machine

import (
	"math"
	"slices"

	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// FetchPart is one partition of a fetch request.
type FetchPart struct {
	TopicPartition
	TopicID      wire.UUID // zero when the broker is too old to have ids
	Offset       int64
	LeaderEpoch  int32 // current leader epoch as we know it, -1 unknown
	FetchedEpoch int32 // epoch of the last batch before Offset, -1 unknown
	MaxBytes     int32

	generation uint32 // the partition's generation at send time, to detect an obsolete response
}

// same reports whether a and b are equal on the wire, so that an incremental fetch can leave b out.
func (a FetchPart) same(b FetchPart) bool {
	return a.Offset == b.Offset && a.LeaderEpoch == b.LeaderEpoch && a.FetchedEpoch == b.FetchedEpoch &&
		a.MaxBytes == b.MaxBytes && a.TopicID == b.TopicID
}

// Forgotten is a partition that an incremental request takes out of the session.
type Forgotten struct {
	TopicPartition
	TopicID wire.UUID
}

// Fetch session ids and epochs (KIP-227).
//
//	id 0, epoch  0   make a session
//	id 0, epoch -1   no session wanted
//	id n, epoch  0   close n and make another
//	id n, epoch -1   close n
//	id n, epoch  e   go on; e grows by one with each request, and wraps from the largest int32 to 1
const (
	noSession    int32 = 0
	epochInitial int32 = 0
	epochFinal   int32 = -1
)

// session mirrors a broker's fetch session: which partitions are fetched, at which offsets. It also maps response
// partitions to their requests, so it exists even if the broker grants no session id. Every fetch is a full one then.
type session struct {
	id, epoch int32
	byID      bool // its partitions are named by topic id
	parts     map[TopicPartition]FetchPart
	names     map[wire.UUID]string
}

func newSession() *session {
	return &session{parts: map[TopicPartition]FetchPart{}, names: map[wire.UUID]string{}}
}

// next returns the fields of the request that fetches exactly want. An incremental fetch leaves out unchanged
// partitions.
func (s *session) next(want []FetchPart) (id, epoch int32, send []FetchPart, forget []Forgotten) {
	byID := usesIDs(want)
	if byID != s.byID {
		s.epoch = epochInitial // a session cannot switch between topic names and ids
	}
	s.byID = byID
	full := s.epoch == epochInitial
	old := s.parts
	s.parts = make(map[TopicPartition]FetchPart, len(want))
	clear(s.names)
	for _, w := range want {
		was, known := old[w.TopicPartition]
		if known && was.TopicID != w.TopicID {
			forget = append(forget, Forgotten{w.TopicPartition, was.TopicID})
			known = false
		}
		if full || !known || !was.same(w) {
			send = append(send, w)
		}
		s.parts[w.TopicPartition] = w
		s.names[w.TopicID] = w.Topic
		delete(old, w.TopicPartition)
	}
	if full {
		return s.id, epochInitial, send, nil
	}
	return s.id, s.epoch, send, append(forget, leftovers(old)...)
}

// has reports whether the partition is in the session.
func (s *session) has(p FetchPart) bool {
	was, ok := s.parts[p.TopicPartition]
	return ok && was.TopicID == p.TopicID
}

// omits reports whether the next request can leave the partition out, because the session has it as it is.
func (s *session) omits(p FetchPart) bool {
	was, ok := s.parts[p.TopicPartition]
	return ok && s.epoch != epochInitial && was.same(p)
}

// leftovers returns the partitions of m as forgotten ones, sorted.
func leftovers(m map[TopicPartition]FetchPart) []Forgotten {
	out := make([]Forgotten, 0, len(m))
	for tp, p := range m {
		out = append(out, Forgotten{tp, p.TopicID})
	}
	slices.SortFunc(out, func(a, b Forgotten) int { return a.Compare(b.TopicPartition) })
	return out
}

func usesIDs(want []FetchPart) bool {
	for _, w := range want {
		if w.TopicID.IsZero() {
			return false
		}
	}
	return true
}

// received advances the epoch after a response without a top-level error. id is its session id, or 0 for none.
func (s *session) received(id int32) {
	switch {
	case id == noSession:
		s.id, s.epoch = noSession, epochInitial
	case s.epoch == math.MaxInt32:
		s.id, s.epoch = id, 1
	default:
		s.id, s.epoch = id, s.epoch+1
	}
}

// refused restarts the session after a top-level error. It reports whether the error concerned the session itself,
// which needs no backoff the first time.
func (s *session) refused(code errcode.Code) (about bool) {
	s.epoch = epochInitial
	switch code {
	case errcode.FetchSessionIdNotFound:
		s.id = noSession
		return true
	case errcode.InvalidFetchSessionEpoch, errcode.FetchSessionTopicIdError:
		return true
	}
	return false
}

// lost restarts the session after a fetch without a response, which the broker may or may not have seen. The next fetch
// closes the old session and opens a new one.
func (s *session) lost() { s.epoch = epochInitial }

// part returns the request entry that a response partition belongs to.
func (s *session) part(topic string, id wire.UUID, partition int32) (FetchPart, bool) {
	if topic == "" {
		topic = s.names[id]
	}
	p, ok := s.parts[TopicPartition{Topic: topic, Partition: partition}]
	return p, ok
}
