package client

import (
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// interest is why the client keeps metadata of a topic, and for how long. Requests may create a topic only while somebody
// wants to use it: a deleted topic must not come back because a client once knew it.
type interest struct {
	holders int       // AddTopics without their RemoveTopics
	waiting int       // AwaitTopics under way
	until   time.Time // without holders: forgotten then
	needed  time.Time // records wait for it, said a producer; holds until then
	asked   time.Time // first answer about it; zero before
	seen    bool      // it has existed
	missing time.Time // since when it does not exist, lacks a leader or is denied; zero when it is complete
}

const (
	// idleTopic is how long a topic stays known after the last AwaitTopics (Kafka's metadata.max.idle.ms).
	idleTopic = 5 * time.Minute
	// creation is how long requests try to create a topic that somebody subscribed to.
	creation = time.Minute
	// needTime is how long NeedTopics holds. Producers repeat it.
	needTime = 5 * time.Second
	// urgent is how long a missing topic is asked for every second when nobody waits. Then the gaps grow.
	urgent = 10 * time.Second
)

// mayCreate tells whether somebody wants to use the topic now, or has just subscribed to it.
func (i *interest) mayCreate(now time.Time) bool {
	return i.waiting > 0 || now.Before(i.needed) || !i.seen && (i.asked.IsZero() || now.Sub(i.asked) < creation)
}

// hurry tells whether the client asks again soon while the topic is missing.
func (i *interest) hurry(now time.Time) bool {
	return i.waiting > 0 || now.Before(i.needed) || now.Sub(i.missing) < urgent
}

// interested returns the interest in a topic. A new one makes the client ask at once. The lock is held.
func (m *metadata) interested(name string) *interest {
	i := m.topics[name]
	if i == nil {
		i = &interest{}
		m.topics[name] = i
		m.refresh.WantNew()
	}
	return i
}

// leave ends an interest that nobody shares any more. The lock is held.
func (m *metadata) leave(name string, until time.Time) {
	if i := m.topics[name]; i != nil && i.holders <= 0 && i.waiting <= 0 {
		if i.until = until; until.IsZero() {
			delete(m.topics, name)
		}
	}
}

// addTopics adds topics to those the client keeps track of and asks for them soon. It does not block. Names that are too
// long to exist are left out.
func (c *Client) addTopics(names ...string) {
	m := &c.meta
	m.mu.Lock()
	for _, name := range names {
		if len(name) <= wire.MaxTopicName { // one longer name would spoil the request for all topics
			m.interested(name).holders++
		}
	}
	m.mu.Unlock()
	m.kick()
}

// removeTopics undoes one addTopics of each name.
func (c *Client) removeTopics(names ...string) {
	m := &c.meta
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, name := range names {
		if i := m.topics[name]; i != nil && i.holders > 0 {
			i.holders--
			m.leave(name, i.until)
		}
	}
}

// needTopics lets the next requests create topics that are missing, because records wait for them.
func (c *Client) needTopics(names ...string) {
	m := &c.meta
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, name := range names {
		if i := m.topics[name]; i != nil {
			i.needed = time.Now().Add(needTime)
		}
	}
}

// awaited begins or ends the interest of AwaitTopics. The lock is held.
func (m *metadata) awaited(names []string) (end func(found bool)) {
	for _, name := range names {
		i := m.interested(name)
		if i.waiting++; !i.missing.IsZero() {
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
			m.leave(name, until)
		}
	}
}

// selection are the topics of one request.
type selection struct {
	names   []string
	partial bool // not all that the client keeps track of
	create  bool // the broker may create them
}

// choose picks the topics of the next request. A request that may create topics names only those that somebody wants to
// use. The lock is held.
func (m *metadata) choose(now time.Time, all bool) selection {
	top := m.top.Load()
	var known, missing, wanted []string
	for name, i := range m.topics {
		if i.holders <= 0 && i.waiting <= 0 && !now.Before(i.until) {
			delete(m.topics, name)
			continue
		}
		known = append(known, name)
		if i.asked.IsZero() || !i.missing.IsZero() {
			missing = append(missing, name)
		}
		if t := top.Topic(name); m.c.cfg.AutoCreateTopics && i.mayCreate(now) && (t == nil || t.Err == errcode.UnknownTopicOrPartition) {
			wanted = append(wanted, name)
		}
	}
	s := selection{names: known}
	switch {
	case len(wanted) > 0 && (!all || len(wanted) == len(known)):
		s = selection{names: wanted, partial: len(wanted) < len(known), create: true}
	case !all && len(missing) > 0 && len(known) >= partialFrom:
		s = selection{names: missing, partial: len(missing) < len(known)}
	}
	slices.Sort(s.names)
	return s
}

// judge notes what an answer says of the topics, and tells what is still to be asked. The lock is held.
func (m *metadata) judge(now time.Time, top *Topology, s selection) (complete bool) {
	for _, name := range s.names {
		if i := m.topics[name]; i != nil && i.asked.IsZero() {
			i.asked = now
		}
	}
	complete, m.again = true, time.Time{}
	for name, i := range m.topics {
		t := top.Topic(name)
		if i.seen = i.seen || t != nil && len(t.Partitions) > 0; i.asked.IsZero() {
			continue // a request for it follows
		}
		code, waitable := top.missing(name)
		switch {
		case code == errcode.None || !waitable && code != errcode.TopicAuthorizationFailed: // an operator may grant that
			i.missing = time.Time{}
			continue
		case i.missing.IsZero():
			i.missing = now
		}
		if i.hurry(now) {
			complete = false
			if !s.create && m.c.cfg.AutoCreateTopics && code == errcode.UnknownTopicOrPartition && i.mayCreate(now) {
				m.refresh.WantNew() // this request could not create it
			}
			continue
		}
		// Nobody waits: the gap is a tenth of the time that it has been missing.
		if next := now.Add(min(now.Sub(i.missing)/10, m.c.cfg.MetadataMaxAge)); m.again.IsZero() || next.Before(m.again) {
			m.again = next
		}
	}
	return complete
}
