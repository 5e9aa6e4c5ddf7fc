package fetch

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/replica"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/replicas"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// With a fetch session (KIP-227), requests and responses name only the partitions that have changed.
//
//	request (id, epoch)   meaning
//	(0, 0)                full fetch, create a session; the response has its id, or 0 if the cache is full
//	(0, -1)               full fetch without a session
//	(id, 0)               full fetch, close session id, create another
//	(id, -1)              full fetch, close session id
//	(id, n)               incremental fetch: n must be the expected epoch, which then becomes n+1 (1 after 2^31-1)
//
// A full fetch always gets a full response. A session uses either topic ids or topic names, never both.
const (
	initialEpoch = 0
	finalEpoch   = -1
)

// evictAfter is how long a session must be unused before any new session may evict it.
const evictAfter = 2 * time.Minute

// sessionCache holds the fetch sessions of a broker, at most max.incremental.fetch.session.cache.slots.
type sessionCache struct {
	mu         sync.Mutex
	slots      int
	random     func(n int64) int64
	byID       map[int32]*fetchSession
	check      func(key *replica.Partition) // wakes the delayed fetches of a key; called without the lock
	generation atomic.Int64                 // incremented by Handler.Invalidate
}

// A fetchSession remembers the partitions of one client. The cache's lock protects its fields. Fetches work on copies,
// because two connections may use the same session.
type fetchSession struct {
	all       *sessionCache
	id        int32
	ids       bool // partitions are named by topic id
	replica   bool // a follower's session, which is evicted last
	epoch     int32
	used      time.Time
	created   time.Time
	parts     map[partKey]*cachedPartition
	lastOrder uint64      // the highest cachedPartition.order so far
	scratch   []partition // memory for the next fetch

	// See watch.go.
	active    []*cachedPartition
	late      []*cachedPartition        // changed since the open fetch last looked, and not among its partitions
	reader    fetchReader               // of the last fetch
	serial    uint64                    // of the last fetch
	open      bool                      // the last fetch has no response yet
	key       replica.Partition         // only its address is used, as the session's purgatory key
	lastFetch atomic.Pointer[lastFetch] // nil for a consumer
}

type partKey struct {
	name  string
	id    wire.UUID
	index int32
}

// A cachedPartition is one partition of a session: the client's parameters, and the offsets that were last sent to it.
type cachedPartition struct {
	params
	highWatermark int64 // last sent; -1 makes the next response include the partition
	logStart      int64
	order         uint64 // partitions are read in ascending order

	// See watch.go.
	session    *fetchSession
	watched    *replicas.Partition // the partition whose replica reports changes; may be nil
	readable   int64               // storage.Log.Readable when it became idle
	serial     uint64              // of the last fetch that read it
	active     bool                // in session.active
	queued     bool                // in session.late
	changed    bool                // since the last fetch arrived
	dropped    bool                // removed from the session
	suppressed atomic.Bool         // further changes need not be reported
}

// A fetchContext holds the partitions of one fetch, in the order of reading and of the response.
type fetchContext struct {
	parts       []partition
	sessionID   int32
	sessions    *sessionCache
	session     *fetchSession // set for an incremental fetch
	serial      uint64        // number of this fetch in its session
	idle        int           // number of the session's partitions that are not in parts
	make        bool          // a full fetch that asks for a new session
	ids         bool
	replica     bool
	incremental bool
}

func newFetchSessions(slots int, random func(int64) int64, check func(*replica.Partition)) *sessionCache {
	return &sessionCache{slots: slots, random: random, check: check, byID: make(map[int32]*fetchSession)}
}

// context finds or closes the session that a request names, and lists the partitions to read.
func (s *sessionCache) context(req *message.FetchRequest, version int16, who fetchReader, now time.Time) (*fetchContext,
	errcode.Code) {
	s.mu.Lock()
	session := s.byID[req.SessionId]
	waits := session != nil && session.open
	who.generation = s.generation.Load()
	ctx, code := s.contextOf(session, req, version, who, now)
	s.mu.Unlock()
	if waits {
		s.check(&session.key) // ends the older fetch of this session
	}
	return ctx, code
}

func (s *sessionCache) contextOf(session *fetchSession, req *message.FetchRequest, version int16, who fetchReader,
	now time.Time) (*fetchContext, errcode.Code) {
	if req.SessionEpoch == initialEpoch || req.SessionEpoch == finalEpoch {
		if session != nil {
			s.drop(session)
		}
		ctx := &fetchContext{sessions: s, ids: version >= 13, make: req.SessionEpoch == initialEpoch,
			replica: req.ReplicaId >= 0 || req.ReplicaState.ReplicaId >= 0}
		ctx.parts = requested(req)
		return ctx, errcode.None
	}
	switch {
	case session == nil:
		return nil, errcode.FetchSessionIdNotFound
	case session.epoch != req.SessionEpoch:
		return nil, errcode.InvalidFetchSessionEpoch
	case session.ids != (version >= 13):
		return nil, errcode.FetchSessionTopicIdError
	}
	session.update(req)
	if len(session.parts) == 0 {
		s.drop(session)
		return &fetchContext{sessions: s, ids: session.ids}, errcode.None
	}
	session.used = now
	session.epoch++
	if session.epoch < 0 {
		session.epoch = 1
	}
	ctx := &fetchContext{sessions: s, session: session, sessionID: session.id, ids: session.ids, incremental: true}
	session.begin(ctx, who, now)
	return ctx, errcode.None
}

// drop removes a session from the cache.
func (s *sessionCache) drop(session *fetchSession) {
	delete(s.byID, session.id)
	for k := range session.parts {
		session.forget(k)
	}
	session.serial++
	session.open = false
}

// requested lists the partitions that a request names.
func requested(req *message.FetchRequest) []partition {
	req.Topics = request.MergeTopics(req.Topics,
		func(t *message.FetchRequestFetchTopic) request.TopicKey {
			return request.TopicKey{Name: t.Topic, ID: t.TopicId}
		},
		func(into, from *message.FetchRequestFetchTopic) {
			into.Partitions = append(into.Partitions, from.Partitions...)
		})
	n := 0
	for i := range req.Topics {
		t := &req.Topics[i]
		t.Partitions = request.LastOfEach(t.Partitions, func(p *message.FetchRequestFetchPartition) int32 {
			return p.Partition
		})
		n += len(t.Partitions)
	}
	parts := make([]partition, 0, n)
	for i := range req.Topics {
		for j := range req.Topics[i].Partitions {
			parts = append(parts, partition{params: paramsOf(&req.Topics[i], j)})
		}
	}
	return parts
}

func paramsOf(t *message.FetchRequestFetchTopic, j int) params {
	p := &t.Partitions[j]
	return params{name: t.Topic, id: t.TopicId, index: p.Partition, maxBytes: p.PartitionMaxBytes, offset: p.FetchOffset,
		currentEpoch: p.CurrentLeaderEpoch, fetchedEpoch: p.LastFetchedEpoch, logStart: p.LogStartOffset}
}

func (p *params) key() partKey { return partKey{name: p.name, id: p.id, index: p.index} }

// finishRead updates the session after the last read. It decides which partitions the response includes, and records
// the offsets that are sent. For a full fetch it creates the session, if one was requested.
func (c *fetchContext) finishRead(now time.Time) {
	s := c.sessions
	var evicted *fetchSession
	s.mu.Lock()
	defer func() {
		s.mu.Unlock()
		if evicted != nil {
			s.check(&evicted.key) // its delayed fetch would no longer be woken
		}
	}()
	switch {
	case c.incremental:
		for i := range c.parts {
			fp := &c.parts[i]
			fp.omitted = !fp.cached.recordSent(&fp.result)
			if !fp.omitted && fp.result.size > 0 {
				c.session.moveBack(fp.cached) // for fairness, it is read last next time
			}
		}
		if c.current() {
			c.session.markIdle(c.parts)
		}
	case c.make:
		if len(s.byID) >= s.slots {
			evicted = s.evict(len(c.parts), c.replica, now)
			if evicted == nil {
				return // the cache is full, and no session may be evicted
			}
		}
		c.sessionID = s.create(c, now).id
	}
}

// done ends the fetch in its session, and returns its memory to the session.
func (c *fetchContext) done() {
	if c.session == nil {
		return
	}
	c.sessions.mu.Lock()
	if c.current() {
		c.session.open = false
	}
	c.session.recycle(c.parts)
	c.sessions.mu.Unlock()
	c.session = nil
}

// create creates the session that a full fetch has requested.
func (s *sessionCache) create(c *fetchContext, now time.Time) *fetchSession {
	id := int32(s.random(1<<31-1)) + 1
	for s.byID[id] != nil || id <= 0 {
		id = int32(s.random(1<<31-1)) + 1
	}
	session := &fetchSession{all: s, id: id, ids: c.ids, replica: c.replica, epoch: 1, used: now, created: now,
		parts: make(map[partKey]*cachedPartition, len(c.parts))}
	for i := range c.parts {
		fp := &c.parts[i]
		cached := session.add(fp.params)
		cached.recordSent(&fp.result)
	}
	s.byID[id] = session
	return session
}

// evict removes a session for a new one with size partitions, and returns it, or nil. It prefers one that has been
// unused for evictAfter. Otherwise the victim must be older than evictAfter, and either smaller and of the same kind,
// or a consumer's session that gives way to a follower's.
func (s *sessionCache) evict(size int, replica bool, now time.Time) *fetchSession {
	var victim *fetchSession
	for _, c := range s.byID {
		if now.Sub(c.used) > evictAfter && (victim == nil || c.used.Before(victim.used)) {
			victim = c
		}
	}
	if victim == nil {
		for _, c := range s.byID {
			weaker := (!c.replica && replica) || (c.replica == replica && len(c.parts) < size)
			evictable := weaker && now.Sub(c.created) > evictAfter
			if evictable && (victim == nil || len(c.parts) < len(victim.parts)) {
				victim = c
			}
		}
	}
	if victim != nil {
		s.drop(victim)
	}
	return victim
}

// update applies the added, changed and forgotten partitions of an incremental request.
func (s *fetchSession) update(req *message.FetchRequest) {
	for i := range req.Topics {
		for j := range req.Topics[i].Partitions {
			s.add(paramsOf(&req.Topics[i], j))
		}
	}
	for i := range req.ForgottenTopicsData {
		f := &req.ForgottenTopicsData[i]
		for _, index := range f.Partitions {
			s.forget(partKey{name: f.Topic, id: f.TopicId, index: index})
		}
	}
	if len(req.ForgottenTopicsData) > 0 {
		s.prune()
	}
}

// add adds a partition to the session, or updates its parameters.
func (s *fetchSession) add(p params) *cachedPartition {
	c := s.parts[p.key()]
	if c == nil {
		c = &cachedPartition{session: s, highWatermark: -1, logStart: -1}
		s.parts[p.key()] = c
		s.moveBack(c)
	}
	c.params = p
	s.activate(c)
	return c
}

func (s *fetchSession) moveBack(c *cachedPartition) {
	s.lastOrder++
	c.order = s.lastOrder
}

func (s *fetchSession) forget(k partKey) {
	if c := s.parts[k]; c != nil {
		delete(s.parts, k)
		c.unwatch()
		c.active, c.dropped = false, true
	}
}

// recycle keeps the memory of a fetch for the next one, unless it is far larger than this fetch needed.
func (s *fetchSession) recycle(parts []partition) {
	const few = 64
	clear(parts)
	if cap(parts) <= 4*len(parts)+few {
		s.scratch = parts[:0]
	}
}

// recordSent stores the offsets of a result, and reports whether the response must include the partition. It must if
// there are records, new offsets, a divergence, a preferred replica or an error. After an error it is included once
// more.
func (c *cachedPartition) recordSent(res *readResult) bool {
	changed := res.size > 0 || res.diverging.Epoch >= 0 || res.preferred >= 0
	if c.highWatermark != res.highWatermark {
		c.highWatermark, changed = res.highWatermark, true
	}
	if c.logStart != res.logStart {
		c.logStart, changed = res.logStart, true
	}
	if res.code != errcode.None {
		c.highWatermark, changed = -1, true
	}
	return changed
}

// included reports whether the response includes the partition.
func (fp *partition) included() bool { return !fp.omitted }
