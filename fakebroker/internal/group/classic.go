package group

import (
	"bytes"
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/coordinator"
	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/logrecord"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/hash"
)

// State is the state of a group, with Kafka's names.
type State string

// The states of groups. A classic group uses the first four. A consumer group is Empty, Assigning, Reconciling or
// Stable. A streams group can also be NotReady.
//
// Transitions of a classic group:
//
//	Empty                ─ first member joins ──────────────────────────────► PreparingRebalance
//	PreparingRebalance   ─ all have joined, or the join timer fires ────────► CompletingRebalance
//	PreparingRebalance   ─ no member is left ───────────────────────────────► Empty
//	CompletingRebalance  ─ the leader's assignment is in the log ───────────► Stable
//	CompletingRebalance  ─ a member joins, leaves or fails; sync timer ─────► PreparingRebalance
//	Stable               ─ a member joins, leaves, fails or changes; sync timer ► PreparingRebalance
//	(any)                ─ tombstone ───────────────────────────────────────► Dead
const (
	Empty               State = "Empty"
	PreparingRebalance  State = "PreparingRebalance"
	CompletingRebalance State = "CompletingRebalance"
	Stable              State = "Stable"
	Assigning           State = "Assigning"
	Reconciling         State = "Reconciling"
	NotReady            State = "NotReady"
	// Dead is the reported state of a group that does not exist.
	Dead State = "Dead"
)

// consumerProtocol is the protocol type of consumers. Other clients, such as Kafka Connect, use other types.
const consumerProtocol = "consumer"

// A classicGroup is a group of the classic protocol. The members select a protocol, the leader computes the assignment,
// and the coordinator distributes it.
//
// The GroupMetadata record stores generation, protocol, leader, and each member's metadata and assignment. A rebalance
// in progress is not stored: after a restart, members learn from their heartbeats that they must rejoin.
type classicGroup struct {
	groupContext

	state        State
	since        int64 // ms, when the state was entered
	generation   int32
	protocolType string // "" until the first member joins
	protocol     string // the selected protocol; "" if there is none
	hasProtocol  bool
	leader       string // member id, "" for none

	members  []*classicMember // in order of joining; the first one succeeds a leader that leaves
	byID     map[string]*classicMember
	static   map[string]string // instance id -> member id
	pending  map[string]bool   // member ids that were issued but have not joined yet (KIP-394)
	unsynced map[string]bool   // members that have not sent SyncGroup in this generation

	initial  bool // the current rebalance started from Empty
	newcomer bool // a member joined during the initial delay
	delayMs  int64
	counts   map[string]int // partitions of each subscribed topic at the last rebalance
}

// A protocol is one assignor that a member supports, with the member's metadata for it.
type protocol = logrecord.ClassicProtocol

// A classicMember is a member of a classic group.
type classicMember struct {
	id                   string
	instance             *string
	clientID, clientHost string
	rebalanceMs          int32
	sessionMs            int32
	protocols            []protocol
	assignment           []byte

	joining coordinator.Ticket // of the waiting JoinGroup
	syncing coordinator.Ticket // of the waiting SyncGroup
	isNew   bool               // its first JoinGroup still waits for a response
}

func newClassicGroup(ctx groupContext) *classicGroup {
	return &classicGroup{
		groupContext: ctx,
		state:        Empty,
		since:        -1,
		byID:         make(map[string]*classicMember),
		static:       make(map[string]string),
		pending:      make(map[string]bool),
		unsynced:     make(map[string]bool),
	}
}

func (c *classicGroup) member(id string) *classicMember { return c.byID[id] }

// validate checks that a member is in the group. If its instance id now belongs to another member id, the member is
// fenced (KIP-345).
func (c *classicGroup) validate(id string, instance *string) errcode.Code {
	if instance != nil {
		current, ok := c.static[*instance]
		switch {
		case !ok:
			return errcode.UnknownMemberId
		case current != id:
			return errcode.FencedInstanceId
		}
	}
	if c.byID[id] == nil {
		return errcode.UnknownMemberId
	}
	return errcode.None
}

func (c *classicGroup) add(m *classicMember) {
	c.members = append(c.members, m)
	c.byID[m.id] = m
	if m.instance != nil {
		c.static[*m.instance] = m.id
	}
	if c.leader == "" {
		c.leader = m.id
	}
	delete(c.pending, m.id)
}

func (c *classicGroup) remove(id string) {
	m := c.byID[id]
	if m == nil {
		return
	}
	delete(c.byID, id)
	delete(c.unsynced, id)
	at := slices.Index(c.members, m)
	c.members = slices.Delete(c.members, at, at+1)
	if m.instance != nil && c.static[*m.instance] == id {
		delete(c.static, *m.instance)
	}
	if c.leader == id {
		c.leader = ""
		if len(c.members) > 0 {
			c.leader = c.members[0].id
		}
	}
}

// joinedCount returns the number of members with a waiting JoinGroup.
func (c *classicGroup) joinedCount() int {
	n := 0
	for _, m := range c.members {
		if m.joining != coordinator.NoTicket {
			n++
		}
	}
	return n
}

func (c *classicGroup) allJoined() bool {
	return len(c.pending) == 0 && c.joinedCount() == len(c.members)
}

// rebalanceMs is the longest of the members' rebalance timeouts.
func (c *classicGroup) rebalanceMs() int32 {
	longest := int32(0)
	for _, m := range c.members {
		longest = max(longest, m.rebalanceMs)
	}
	return longest
}

// supports reports whether a member with these protocols can be in the group.
func (c *classicGroup) supports(protocolType string, names []protocol) bool {
	if c.state == Empty || len(c.members) == 0 {
		return protocolType != "" && len(names) > 0
	}
	return protocolType == c.protocolType && slices.ContainsFunc(names, func(p protocol) bool { return c.allSupport(p.Name) })
}

// allSupport reports whether every member supports a protocol.
func (c *classicGroup) allSupport(name string) bool {
	for _, m := range c.members {
		if m.metadata(name) == nil {
			return false
		}
	}
	return true
}

// selectProtocol lets each member vote for its first protocol that all members support. A tie is broken by the order of
// Java's HashMap, so that the result is the same as in Apache Kafka.
func (c *classicGroup) selectProtocol() string {
	votes := make(map[string]int)
	for _, m := range c.members {
		for _, p := range m.protocols {
			if c.allSupport(p.Name) {
				votes[p.Name]++
				break
			}
		}
	}
	best, most := "", 0
	for name, n := range votes {
		if n > most || (n == most && javaBefore(name, best)) {
			best, most = name, n
		}
	}
	return best
}

// javaBefore reports whether a java.util.HashMap with 16 buckets iterates over a before b. Within one bucket it uses
// alphabetical order, where Java uses insertion order.
func javaBefore(a, b string) bool {
	bucket := func(s string) uint32 {
		h := uint32(hash.JavaString(s))
		return (h ^ h>>16) & 15
	}
	return cmp.Or(cmp.Compare(bucket(a), bucket(b)), strings.Compare(a, b)) < 0
}

// metadata returns the member's metadata for a protocol, or nil if it does not support it.
func (m *classicMember) metadata(name string) []byte {
	for i := range m.protocols {
		if m.protocols[i].Name == name {
			return m.protocols[i].Metadata
		}
	}
	return nil
}

func sameProtocols(a, b []protocol) bool {
	return slices.EqualFunc(a, b, func(p, q protocol) bool {
		return p.Name == q.Name && bytes.Equal(p.Metadata, q.Metadata)
	})
}

func (c *classicGroup) currentState() State { return c.state }

func (c *classicGroup) types() (groupType, protocolType string) { return classicType, c.protocolType }

func (c *classicGroup) subscribed(topic string) bool { return c.subscription()[topic] }

func (c *classicGroup) expirable() bool { return c.state == Empty && len(c.pending) == 0 }

// validateFetch accepts every request: in the classic protocol OffsetFetch names no member.
func (c *classicGroup) validateFetch(*string, int32) errcode.Code { return errcode.None }

// onTopicsChanged does nothing: the group's leader sees new metadata itself and rejoins.
func (c *classicGroup) onTopicsChanged(time.Time, []image.TopicChange) {}

func (c *classicGroup) tombstones(out *coordinator.Result) {
	out.Tombstone(&logrecord.GroupMetadataKey{Group: c.g.id})
}

// validateCommit also restarts the member's session timer, unless the commit belongs to a transaction.
func (c *classicGroup) validateCommit(now time.Time, req *offsetCommit, _ []commit) errcode.Code {
	code := c.mayCommit(req.MemberId, req.GroupInstanceId, req.GenerationIdOrMemberEpoch, req.txn != nil)
	if member := c.member(req.MemberId); code == errcode.None && member != nil && req.txn == nil {
		c.restartSession(now, member)
	}
	return code
}

// mayCommit checks member and generation. During PreparingRebalance members may still commit the partitions that they
// are about to lose; during CompletingRebalance they may not. Transactional commits are allowed in both, and may omit
// the member, as they did before KIP-447.
func (c *classicGroup) mayCommit(member string, instance *string, generation int32, txn bool) errcode.Code {
	if generation < 0 && c.state == Empty {
		return errcode.None // from an admin client, or a consumer without group management
	}
	switch {
	case generation >= 0 || member != "" || instance != nil:
		if code := c.validate(member, instance); code != errcode.None {
			return code
		}
		if generation != c.generation {
			return errcode.IllegalGeneration
		}
	case c.state != Empty && !txn:
		return errcode.UnknownMemberId
	}
	if c.state == CompletingRebalance && !txn {
		return errcode.RebalanceInProgress
	}
	return errcode.None
}
