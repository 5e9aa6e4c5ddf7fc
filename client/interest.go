package client

import (
	"maps"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// interest holds the reasons why the client tracks a topic's metadata. A request may auto-create a topic only while a
// caller needs it, and only if the client has never seen it. A deleted topic would come back with the brokers' defaults,
// before its operator can create it with other settings.
type interest struct {
	holders       int       // AddTopics without their RemoveTopics
	waiting       int       // calls of AwaitTopics in progress
	until         time.Time // when the topic is dropped, if it has no holders
	needed        time.Time // until when records count as waiting for it (NeedTopics)
	firstResponse time.Time // time of the first response about it; zero before
	seen          bool      // it existed at some time
	missing       time.Time // since when it is absent, leaderless or unauthorized; zero if usable
}

const (
	// idleTopic is how long a topic stays known after the last AwaitTopics (Kafka's metadata.max.idle.ms).
	idleTopic = 5 * time.Minute
	// autoCreateWindow is how long requests try to auto-create a newly tracked topic.
	autoCreateWindow = time.Minute
	// needTime is how long a call of NeedTopics lasts. Producers repeat the call.
	needTime = 5 * time.Second
	// fastPollWindow is how long a missing topic is requested every second if no caller waits for it. After that the
	// intervals grow.
	fastPollWindow = 10 * time.Second
)

// mayCreate reports whether a topic is new, and a caller needs it now or has just begun to track it.
func (i *interest) mayCreate(now time.Time) bool {
	recent := i.firstResponse.IsZero() || now.Sub(i.firstResponse) < autoCreateWindow
	needed := i.waiting > 0 || now.Before(i.needed)
	return !i.seen && (recent || needed)
}

// creates reports whether a request may create a tracked topic now. The caller holds m.mu.
func (m *metadata) creates(name string, now time.Time) bool {
	return m.c.cfg.AutoCreateTopics && !m.neverCreate[name] && m.topics[name].mayCreate(now)
}

// hasExisted reports whether a tracked topic has existed.
func (m *metadata) hasExisted(name string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	i := m.topics[name]
	return i != nil && i.seen
}

// NeverCreate keeps all later requests from creating a topic.
func (c internalAPI) NeverCreate(name string) {
	m := &c.meta
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.neverCreate == nil {
		m.neverCreate = map[string]bool{}
	}
	m.neverCreate[name] = true
}

// pollFast reports whether a missing topic should be requested again soon.
func (i *interest) pollFast(now time.Time) bool {
	return i.waiting > 0 || now.Before(i.needed) || now.Sub(i.missing) < fastPollWindow
}

// track returns the entry of a topic. A new entry triggers a refresh at once. The caller holds m.mu.
func (m *metadata) track(name string) *interest {
	i := m.topics[name]
	if i == nil {
		i = &interest{}
		m.topics[name] = i
		m.unsettled[name] = i
		m.refresh.WantNew()
	}
	return i
}

// untrack stops tracking a topic at until, or now if that is zero. It does nothing while the topic has holders or
// waiters. The caller holds m.mu.
func (m *metadata) untrack(name string, until time.Time) {
	if i := m.topics[name]; i != nil && i.holders <= 0 && i.waiting <= 0 {
		i.until = until
		if until.IsZero() {
			m.drop(name)
		}
	}
}

// drop stops tracking a topic. The next topology lacks it. The caller holds m.mu.
func (m *metadata) drop(name string) {
	delete(m.topics, name)
	delete(m.unsettled, name)
	m.dropped = true
}

// dropIdle drops those of some topics whose time is over. The caller holds m.mu.
func (m *metadata) dropIdle(now time.Time, topics map[string]*interest) {
	for name, i := range topics {
		if i.holders <= 0 && i.waiting <= 0 && !now.Before(i.until) {
			m.drop(name)
		}
	}
}

// AddTopics makes the client track the metadata of topics, and requests it soon. It does not block. It ignores names
// that are empty or too long.
func (c internalAPI) AddTopics(names ...string) {
	m := &c.meta
	m.mu.Lock()
	for _, name := range names {
		if name != "" && len(name) <= wire.MaxTopicName { // a longer name would make the whole request fail
			m.track(name).holders++
		}
	}
	m.mu.Unlock()
	m.kick()
}

// addKnownTopics is AddTopics for topics that have existed. One that is gone is not created again.
func (m *metadata) addKnownTopics(names []string) {
	m.mu.Lock()
	for _, name := range names {
		i := m.track(name)
		i.holders++
		i.seen = true
	}
	m.mu.Unlock()
	m.kick()
}

// RemoveTopics undoes one AddTopics of each name.
func (c internalAPI) RemoveTopics(names ...string) {
	m := &c.meta
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, name := range names {
		if i := m.topics[name]; i != nil && i.holders > 0 {
			i.holders--
			m.untrack(name, i.until)
		}
	}
}

// NeedTopics requests missing topics more often, because records wait for them. New ones may be created.
func (c internalAPI) NeedTopics(names ...string) {
	m := &c.meta
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, name := range names {
		if i := m.topics[name]; i != nil {
			i.needed = time.Now().Add(needTime)
		}
	}
}

// beginWait tracks topics for a call of AwaitTopics. The caller holds m.mu, and calls end later without it.
func (m *metadata) beginWait(names []string) (end func(found bool)) {
	for _, name := range names {
		i := m.track(name)
		i.waiting++
		if !i.missing.IsZero() {
			m.refresh.Want()
		}
	}
	return func(found bool) {
		m.mu.Lock()
		defer m.mu.Unlock()
		until := time.Time{}
		if found {
			until = time.Now().Add(idleTopic)
		}
		for _, name := range names {
			m.topics[name].waiting--
			m.untrack(name, until)
		}
	}
}

// selection is the list of topics for one Metadata request.
type selection struct {
	names   []string
	partial bool // only some of the tracked topics
	create  bool // the broker may create them
}

// selectTopics picks the topics of the next Metadata request. A request that allows auto-creation names only the topics
// that are needed now. The caller holds m.mu.
func (m *metadata) selectTopics(now time.Time, all bool) selection {
	m.dropIdle(now, m.unsettled)
	needsAll := func() bool { return all || len(m.unsettled) == 0 || len(m.topics) < partialFrom }
	if needsAll() {
		m.dropIdle(now, m.topics)
	}
	top := m.top.Load()
	var wanted []string
	for name := range m.unsettled {
		t := top.Topic(name)
		unknown := t == nil || t.Err == errcode.UnknownTopicOrPartition
		if unknown && m.creates(name, now) {
			wanted = append(wanted, name)
		}
	}
	var s selection
	switch {
	case len(wanted) > 0 && (!all || len(wanted) == len(m.topics)):
		s = selection{names: wanted, create: true}
	case needsAll():
		s.names = slices.Collect(maps.Keys(m.topics))
	default:
		s.names = slices.Collect(maps.Keys(m.unsettled))
	}
	s.partial = len(s.names) < len(m.topics)
	slices.Sort(s.names)
	return s
}

// recordResult updates the tracked topics after a response. It returns false if a missing topic should be requested
// again soon. The caller holds m.mu.
func (m *metadata) recordResult(now time.Time, top *Topology, s selection) (complete bool) {
	for _, name := range s.names {
		if i := m.topics[name]; i != nil && i.firstResponse.IsZero() {
			i.firstResponse = now
		}
	}
	check := m.unsettled
	for _, name := range top.received {
		check[name] = m.topics[name]
	}
	m.unsettled = make(map[string]*interest) // a map that was once large stays slow to range over
	complete, m.pollAt = true, time.Time{}
	for name, i := range check {
		t := top.Topic(name)
		i.seen = i.seen || (t != nil && len(t.Partitions) > 0)
		if i.firstResponse.IsZero() {
			m.unsettled[name] = i
			continue // added during this request; the next one includes it
		}
		code, waitable := top.missing(name)
		switch {
		case code == errcode.None || (!waitable && code != errcode.TopicAuthorizationFailed): // an ACL may be added later
			i.missing = time.Time{}
			continue
		case i.missing.IsZero():
			i.missing = now
		}
		m.unsettled[name] = i
		if i.pollFast(now) {
			complete = false
			creatable := code == errcode.UnknownTopicOrPartition && m.creates(name, now)
			if !s.create && creatable {
				m.refresh.WantNew() // this request could not create it
			}
			continue
		}
		// No caller waits, so poll at a tenth of the time for which the topic has been missing.
		if next := now.Add(min(now.Sub(i.missing)/10, m.c.cfg.MetadataMaxAge)); m.pollAt.IsZero() || next.Before(m.pollAt) {
			m.pollAt = next
		}
	}
	return complete
}
