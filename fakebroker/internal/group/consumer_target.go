package group

import (
	"maps"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/coordinator"
	"github.com/ottla-kafka/ottla/fakebroker/internal/group/assignor"
	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/wire"
)

// A change is a view of a consumer group with a request's changes applied. Hashes and target assignments are computed
// from it before any record is written.
type change struct {
	m           *Machine
	id          string
	c           *consumerGroup
	updated     *consumerMember                // a new member, or the new version of an existing one
	gone        []string                       // members that leave, or that updated replaces
	moved       string                         // the static member whose target updated inherits
	regexes     map[string]*resolvedRegex      // after the change
	epoch       int32                          // of the group, after the change
	hash        int64                          // after the change
	target      map[string]assignor.Partitions // after the change
	targetEpoch int32                          // after the change
}

func (c *consumerGroup) newChange() *change {
	return &change{m: c.m, id: c.g.id, c: c, regexes: c.regexes, epoch: c.epoch, hash: c.hash,
		target: c.target, targetEpoch: c.targetEpoch}
}

// reads returns the topics that a member reads after the change. A topic may occur twice.
func (ch *change) reads(x *consumerMember) []string {
	if r := ch.regexes[x.regex]; r != nil && x.regex != "" {
		return slices.Concat(x.topics, r.topics)
	}
	return x.topics
}

// subscriptions returns the subscribed topics and patterns after the change. It visits only the members that change.
func (ch *change) subscriptions() (topics, patterns tally) {
	topics, patterns = maps.Clone(ch.c.topics), maps.Clone(ch.c.patterns)
	count := func(n int, x *consumerMember) {
		if x != nil {
			topics.add(n, x.topics...)
			patterns.add(n, x.patterns()...)
		}
	}
	for _, id := range ch.gone {
		count(-1, ch.c.members[id])
	}
	if x := ch.updated; x != nil && !slices.Contains(ch.gone, x.id) {
		count(-1, ch.c.members[x.id])
	}
	count(1, ch.updated)
	return topics, patterns
}

// rehash recomputes the metadata hash and reports whether it changed.
func (ch *change) rehash() bool {
	topics, patterns := ch.subscriptions()
	for pattern := range patterns {
		topics.add(1, ch.reads(&consumerMember{regex: pattern})...)
	}
	hash := ch.m.hashOf(topics)
	differs := hash != ch.hash
	ch.hash = hash
	return differs
}

// bump proposes the next group epoch.
func (ch *change) bump(out *coordinator.Result) {
	ch.epoch++
	recordEpoch(ch.id, ch.epoch, ch.hash, out)
}

// assign computes a new target assignment if the group epoch is ahead of it and the assignment interval has passed.
func (ch *change) assign(now time.Time, out *coordinator.Result) {
	if ch.epoch <= ch.targetEpoch || ch.c.targetIsRecent(now, ch.c.settings().assignmentInterval) {
		if ch.moved != "" {
			if t := ch.c.target[ch.moved]; t != nil {
				recordTarget(ch.id, ch.updated.id, t, out)
				ch.target = maps.Clone(ch.target)
				ch.target[ch.updated.id] = t
			}
		}
		return
	}
	members := ch.c.after(ch.updated, ch.gone)
	spec := &assignor.Spec{Topics: make(map[wire.UUID]int32)}
	for _, x := range members {
		ch.c.addToSpec(spec, x.core(), ch.reads(x), ch.targetOf(x.id))
	}
	assign, _ := assignor.Named(ch.c.preferredAssignor(members))
	ch.target = assign(spec)
	for _, x := range members {
		t := ch.target[x.id]
		if before, ok := ch.c.target[x.id]; !ok || !sameTarget(before, t) {
			recordTarget(ch.id, x.id, t, out)
		}
	}
	ch.targetEpoch = ch.epoch
	recordTargetEpoch(ch.id, ch.epoch, now.UnixMilli(), out)
}

// addToSpec adds a member to an assignor's input, with those of its topics that exist.
func (c groupContext) addToSpec(spec *assignor.Spec, x *memberCore, topics []string, current assignor.Partitions) {
	member := assignor.Member{ID: x.id, Instance: x.instance, Current: current}
	for _, name := range topics {
		if t := c.m.env.Image.Topic(name); t != nil {
			spec.Topics[t.ID] = t.Count()
			member.Topics = append(member.Topics, t.ID)
		}
	}
	spec.Members = append(spec.Members, member)
}

// targetOf returns a member's previous target assignment, which the assignor starts from.
func (ch *change) targetOf(member string) assignor.Partitions {
	if ch.moved != "" && member == ch.updated.id {
		return ch.c.target[ch.moved]
	}
	return ch.c.target[member]
}

// preferredAssignor returns the assignor that most members request, or else the first of group.consumer.assignors.
func (c *consumerGroup) preferredAssignor(members []*consumerMember) string {
	votes := make(map[string]int)
	for _, x := range members {
		if x.assignor != nil {
			votes[*x.assignor]++
		}
	}
	best := ""
	for _, name := range c.m.set.assignors {
		if votes[name] > votes[best] {
			best = name
		}
	}
	if best == "" && len(c.m.set.assignors) > 0 {
		return c.m.set.assignors[0]
	}
	return best
}

func sameTarget(a, b assignor.Partitions) bool { return maps.EqualFunc(a, b, slices.Equal) }

// onTopicsChanged makes the next heartbeat compare metadata hashes if a subscribed topic has changed. It also
// reschedules the resolution of regular expressions.
func (c *consumerGroup) onTopicsChanged(now time.Time, changes []image.TopicChange) {
	c.stale = c.stale || slices.ContainsFunc(changes, func(t image.TopicChange) bool { return c.subscribed(t.Name()) })
	c.watchRegexes(now)
}

func (c *consumerGroup) forceRebalance(_ time.Time, why Event, out *coordinator.Result) {
	ch := c.newChange()
	ch.rehash()
	ch.bump(out)
	c.noteWritten(c.epoch, why, out)
}
