package machine

import (
	"bytes"
	"cmp"
	"fmt"
	"hash/fnv"
	"maps"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/wire/message"
)

// leadership is the state of the group's leader for one generation.
type leadership struct {
	members []Subscription
	topics  []string // that some member subscribes to, sorted
	skip    bool     // the coordinator has the assignment already (KIP-814)
	until   time.Time
	known   map[string]TopicRacks // the metadata that the assignment was based on
	racks   bool                  // some member has a rack

	// secondBy is when the leader starts the second rebalance of KIP-429 itself, or zero. A static member that is killed
	// while it revokes never does: it returns to the stored assignment, and its partitions stay without an owner.
	secondBy time.Time
}

// lead parses the members' subscriptions, and requests the metadata of their topics.
func (c *classic) lead(now time.Time, resp *message.JoinGroupResponse, eff *Effects) {
	l := &leadership{skip: resp.SkipAssignment, until: now.Add(metadataWait)}
	topics := map[string]bool{}
	for i := range resp.Members {
		r := &resp.Members[i]
		s, err := ParseSubscription(r.Metadata)
		if err != nil {
			c.end(c.refused("JoinGroup", fmt.Errorf("member %q: %w", r.MemberId, err), ""), ErrLost, eff)
			return
		}
		s.MemberID, s.InstanceID = r.MemberId, orEmpty(r.GroupInstanceId)
		l.racks = l.racks || s.Rack != ""
		l.members = append(l.members, s)
		for _, t := range s.Topics {
			topics[t] = true
		}
	}
	slices.SortFunc(l.members, func(a, b Subscription) int { return cmp.Compare(a.MemberID, b.MemberID) })
	l.topics = slices.Sorted(maps.Keys(topics))
	c.leader, c.phase = l, assigning
	for _, t := range c.topics {
		topics[t] = true
	}
	eff.Track = slices.Sorted(maps.Keys(topics))
}

// decide runs the assignor once the metadata of all topics is there, or metadataWait has passed.
func (c *classic) decide(now time.Time, eff *Effects) {
	l := c.leader
	mayWait := !now.After(l.until) && now != l.until
	if now.Before(c.retryAt) || (mayWait && !l.complete(c.view)) {
		return
	}
	l.known = l.look(c.view)
	if l.skip {
		c.sync(now, nil, eff)
		return
	}
	i := slices.IndexFunc(c.cfg.Assignors, func(a Assignor) bool { return a.Name() == c.assignor })
	if i < 0 {
		c.end(c.refused("JoinGroup", fmt.Errorf("the coordinator chose the assignor %q, which this member did not offer", c.assignor), ""), ErrLost, eff)
		return
	}
	var topics []TopicRacks
	for _, name := range l.topics {
		if t, exists := l.known[name]; exists {
			topics = append(topics, t)
		}
	}
	result, err := c.cfg.Assignors[i].Assign(topics, l.members)
	if err != nil {
		c.phase, c.reason = unjoined, fmt.Sprintf("assignor %q failed: %v", c.assignor, err)
		c.retry(now)
		return
	}
	if c.cfg.Assignors[i].Cooperative() && l.takesFromStatic(result) {
		l.secondBy = now.Add(c.cfg.Session)
	}
	var assignments []message.SyncGroupRequestAssignment
	for i := range l.members {
		id := l.members[i].MemberID
		var userData []byte
		if id == c.generation.MemberID && c.cfg.InstanceID != "" {
			userData = l.fingerprint()
		}
		assignments = append(assignments, message.SyncGroupRequestAssignment{MemberId: id,
			Assignment: AppendAssignment(nil, subscriptionVersion, result[id], userData)})
	}
	c.sync(now, assignments, eff)
}

// takesFromStatic reports whether a static member has to revoke partitions to reach its assignment.
func (l *leadership) takesFromStatic(result map[string][]TopicPartition) bool {
	return slices.ContainsFunc(l.members, func(s Subscription) bool {
		return s.InstanceID != "" && len(without(s.Owned, sorted(result[s.MemberID]))) > 0
	})
}

// awaitsSecond reports whether this member leads, and the second rebalance of KIP-429 has not begun.
func (c *classic) awaitsSecond() bool {
	return c.leader != nil && !c.leader.secondBy.IsZero() && c.phase == stable && c.rejoinReason == ""
}

const (
	// fingerprintPrefix marks the user data that fingerprint returns.
	fingerprintPrefix = "partitions:"
	// secondDue is the fingerprint while secondBy is set, which a restart of the leader would forget.
	secondDue = fingerprintPrefix + "second rebalance"
)

// fingerprint returns a hash of the partition counts of all topics. A static leader stores it in the user data of its own
// assignment. After a restart it gets that back, but not the other members' assignments (KIP-814).
func (l *leadership) fingerprint() []byte {
	if !l.secondBy.IsZero() {
		return []byte(secondDue)
	}
	sum := fnv.New64a()
	for _, name := range slices.Sorted(maps.Keys(l.known)) {
		fmt.Fprintf(sum, "%s %d\n", name, len(l.known[name].Racks))
	}
	return sum.Sum([]byte(fingerprintPrefix))
}

// missed reports whether topics or partitions changed while this static leader was restarting.
func (l *leadership) missed(userData []byte) bool {
	return l.skip && bytes.HasPrefix(userData, []byte(fingerprintPrefix)) && !bytes.Equal(userData, l.fingerprint())
}

// complete reports whether the metadata covers all subscribed topics.
func (l *leadership) complete(v View) bool {
	for _, name := range l.topics {
		if v == nil {
			return false
		}
		if _, _, known := v.Topic(name); !known {
			return false
		}
	}
	return true
}

// look returns the metadata of the subscribed topics that exist.
func (l *leadership) look(v View) map[string]TopicRacks {
	known := map[string]TopicRacks{}
	for _, name := range l.topics {
		if v == nil {
			break
		}
		if t, exists, _ := v.Topic(name); exists {
			known[name] = t
		}
	}
	return known
}

// outdated reports whether topics were created, deleted or expanded since the assignment. If members have racks,
// replicas that moved between racks count too.
func (l *leadership) outdated(v View) bool {
	if l.known == nil || !l.complete(v) {
		return false
	}
	return !maps.EqualFunc(l.known, l.look(v), func(a, b TopicRacks) bool {
		return len(a.Racks) == len(b.Racks) && (!l.racks || slices.EqualFunc(a.Racks, b.Racks, sameRacks))
	})
}

func sameRacks(a, b []string) bool {
	return slices.Equal(slices.Sorted(slices.Values(a)), slices.Sorted(slices.Values(b)))
}

// topology starts a rebalance if new metadata has made the leader's assignment outdated.
func (c *classic) topology(*Effects) {
	leadsStableGroup := c.leader != nil && c.phase == stable
	if leadsStableGroup && c.rejoinReason == "" && c.leader.outdated(c.view) {
		c.rejoinReason = "topics or partitions changed"
	}
}
