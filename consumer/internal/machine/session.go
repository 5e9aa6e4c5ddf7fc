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

// fetchPart returns the partition as its next fetch has it.
func (p *partition) fetchPart() FetchPart {
	return FetchPart{TopicPartition: p.TopicPartition, TopicID: p.topicID, Offset: p.next.Offset, LeaderEpoch: p.leaderEpoch,
		FetchedEpoch: p.next.Epoch, MaxBytes: p.limit, generation: p.generation}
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
	parts     map[TopicPartition]*sessionEntry
	ids       map[partitionID]*sessionEntry // those of them that have a topic id

	// reviewed are the entries that the next request forgets, unless it wants them. The others are of quiet partitions.
	reviewed []*sessionEntry
}

// sessionEntry is one partition of a session.
type sessionEntry struct {
	FetchPart
	wanted bool // by the request that is being built
}

type partitionID struct {
	topic     wire.UUID
	partition int32
}

func (a FetchPart) id() partitionID { return partitionID{a.TopicID, a.Partition} }

func newSession() *session {
	return &session{parts: map[TopicPartition]*sessionEntry{}, ids: map[partitionID]*sessionEntry{}}
}

// incremental reports whether the next request may leave out unchanged partitions.
func (s *session) incremental() bool { return s.epoch != epochInitial }

// review makes the next request forget an entry, unless it wants the partition.
func (s *session) review(e *sessionEntry) { s.reviewed = append(s.reviewed, e) }

// next fills in the session and the partitions of a fetch, so that it fetches exactly want and the quiet partitions.
// Afterwards, the caller passes the entry of each partition that stays active to review.
func (s *session) next(fetch *Fetch, want []*partition) {
	if fetch.ByID != s.byID {
		s.epoch = epochInitial // a session cannot switch between topic names and ids
	}
	s.byID = fetch.ByID
	fetch.SessionID, fetch.Epoch = s.id, s.epoch

	var replaced []Forgotten
	for i, p := range want {
		part, e := p.fetchPart(), s.parts[p.TopicPartition]
		if e == nil || !s.incremental() || !e.same(part) {
			fetch.Parts = append(slices.Grow(fetch.Parts, len(want)-i), part)
		}

		if e == nil {
			e = &sessionEntry{}
			s.parts[p.TopicPartition] = e
		} else if e.TopicID != part.TopicID {
			replaced = append(replaced, Forgotten{e.TopicPartition, e.TopicID})
			delete(s.ids, e.id())
		}
		if e.TopicID != part.TopicID && !part.TopicID.IsZero() {
			s.ids[part.id()] = e
		}
		e.FetchPart, e.wanted = part, true
		p.entry = e
	}

	unwanted := s.dropUnwanted()
	if s.incremental() {
		fetch.Forget = append(replaced, unwanted...)
	}
	for _, p := range want {
		p.entry.wanted = false
	}
}

// dropUnwanted ends the review, and returns the partitions that have left the session, sorted.
func (s *session) dropUnwanted() (list []Forgotten) {
	for _, e := range s.reviewed {
		if !e.wanted {
			list = append(list, Forgotten{e.TopicPartition, e.TopicID})
			delete(s.parts, e.TopicPartition)
			delete(s.ids, e.id())
		}
	}
	s.reviewed = s.reviewed[:0]
	slices.SortFunc(list, func(a, b Forgotten) int { return a.Compare(b.TopicPartition) })
	return list
}

// has reports whether the partition is in the session.
func (s *session) has(p FetchPart) bool {
	was, ok := s.parts[p.TopicPartition]
	return ok && was.TopicID == p.TopicID
}

// omits reports whether the next request can leave the partition out, because the session has it as it is.
func (s *session) omits(p FetchPart) bool {
	was, ok := s.parts[p.TopicPartition]
	return ok && s.incremental() && was.same(p)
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
func (s *session) part(topic string, id wire.UUID, partition int32) (e *sessionEntry, ok bool) {
	if topic == "" {
		e, ok = s.ids[partitionID{id, partition}]
	} else {
		e, ok = s.parts[TopicPartition{Topic: topic, Partition: partition}]
	}
	return e, ok
}
