package watch

import (
	"slices"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/seam"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/facts"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/shown"
)

// State is a snapshot of a cluster. It is immutable, with everything in it. Lists are sorted by name or id.
type State struct {
	sizes sizes

	Layout
	Groups   []*Group
	Subjects []seam.Version // the newest version of each, without its text
	Quorum   Quorum
	Events   []Event // the oldest first

	// Why the last poll of each kind has failed. The result of the poll before it is kept.
	Problem, GroupsProblem, RegistryProblem string
}

// Layout is the part of a State that one poll of the topics replaces.
type Layout struct {
	Since, At time.Time // the first and the last successful poll of topics since the last long gap
	ClusterID string
	Brokers   []Broker
	Topics    []*Topic

	source *int32 // the broker to request metadata from
}

// Broker is a broker that is or was in the cluster.
type Broker struct {
	ID       int32  `json:"id"`
	Addr     string `json:"address"`
	Rack     string `json:"rack,omitempty"`
	State    string `json:"state"`
	Leads    int    `json:"leads"`
	Replicas int    `json:"replicas"`
	InSync   int    `json:"in_sync"`
}

// The states of a Broker.
const (
	Running = "running"
	Silent  = "silent" // the cluster lists it, but it has not responded
	Absent  = "absent" // the cluster does not list it
)

// Topic is a topic with its partitions.
type Topic struct {
	Name       string      `json:"name"`
	ID         string      `json:"id"`
	Partitions []Partition `json:"partitions"` // by id
	Replicas   int         `json:"replicas"`
	Records    int64       `json:"records"` // end minus start offsets, so markers and compacted records count, too
	Rate       float64     `json:"records_per_second"`
	Offline    int         `json:"offline"`          // partitions without a leader
	Lacking    int         `json:"under_replicated"` // partitions with replicas out of sync
}

// Internal reports whether the topic belongs to Kafka or to a tool. By convention such names start with "_".
func (t *Topic) Internal() bool { return strings.HasPrefix(t.Name, "_") }

// countHealth sets Offline and Lacking.
func (t *Topic) countHealth() {
	t.Offline, t.Lacking = 0, 0
	for _, p := range t.Partitions {
		if p.Leader < 0 {
			t.Offline++
		} else if len(p.ISR) < len(p.Replicas) {
			t.Lacking++
		}
	}
}

// Partition is a partition of a Topic.
type Partition struct {
	ID       int32   `json:"id"`
	Leader   int32   `json:"leader"` // -1: none
	Epoch    int32   `json:"leader_epoch"`
	Replicas []int32 `json:"replicas"`
	ISR      []int32 `json:"isr"`
	Start    int64   `json:"start"`
	End      int64   `json:"end"`
	Flow     Flow    `json:"-"`
}

// Group is a group with its lag.
type Group struct {
	ID          string     `json:"id"`
	Type        string     `json:"type"`
	State       string     `json:"state"`
	Assignor    string     `json:"assignor,omitempty"`
	Coordinator int32      `json:"coordinator"`
	Members     []Member   `json:"members"`
	Positions   []Position `json:"partitions"`
	Lag                    // the sum of the records, and the longest time, of all partitions
	Rate        float64    `json:"records_per_second"` // finished records
	Problem     string     `json:"problem,omitempty"`
	History     []Point    `json:"-"`
	Events      []Event    `json:"-"`
	epoch       int32

	isNew        bool      // it has appeared since the last poll, so its offsets are a fresh commit
	waits        waits     // of each commit, the longest in any partition
	commitsAlone int       // commits since the group last had members
	busy         time.Time // when a member last committed a part of a backlog
	progress     progress
	unlisted     []Position // those without a commit that have lost their member within Window

	Causes []facts.Cause `json:"causes,omitempty"` // why it lags
}

// Lag is the consumer lag of a group, in one partition or in several.
type Lag struct {
	Records int64   `json:"lag"`                    // -1 if unknown
	Seconds float64 `json:"lag_seconds"`            // the age of the oldest record that is not committed; -1 if unknown
	AtLeast bool    `json:"lag_at_least,omitempty"` // a partition has no commit or no leader, so more records may wait
	Lost    int64   `json:"lost,omitempty"`         // records that were deleted before the group had read them
}

// Text returns the records as pages show them.
func (l Lag) Text() string {
	if l.AtLeast && l.Records > 0 {
		return shown.Number(l.Records) + "+"
	}
	return shown.Number(l.Records)
}

// Plus returns the combined lag of two partitions, or sets of them.
func (l Lag) Plus(other Lag) Lag {
	sum := Lag{max(l.Records, 0) + max(other.Records, 0), max(l.Seconds, other.Seconds),
		l.AtLeast || other.AtLeast, l.Lost + other.Lost}
	switch nothingKnown := l.Records < 0 && other.Records < 0; {
	case nothingKnown, sum.Records == 0 && sum.AtLeast: // "0+" would look healthy
		sum.Records, sum.Seconds = -1, -1
	case l.Records == sum.Records && sum.Records > 0: // the other one has no lag, so its time says nothing
		sum.Seconds = l.Seconds
	case other.Records == sum.Records:
		sum.Seconds = other.Seconds
	}
	return sum
}

// Unknown is the lag of a group that has committed nothing.
var Unknown = Lag{Records: -1, Seconds: -1}

// Point is the lag at one time.
type Point struct {
	At time.Time `json:"time"`
	Lag
}

// Member is a member of a Group.
type Member struct {
	ID       string             `json:"id"`
	Instance string             `json:"instance_id,omitempty"`
	ClientID string             `json:"client_id"`
	Host     string             `json:"host"`
	Assigned map[string][]int32 `json:"assigned"`
	topics   []string
}

// Position is the committed offset and lag of a Group in one partition.
type Position struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Committed int64  `json:"committed"` // -1: nothing
	End       int64  `json:"end"`
	Start     int64  `json:"start"`
	Lag
	Member    string    `json:"member,omitempty"`
	flow      Flow      // how the finished records have grown
	written   time.Time // the timestamp of the record at Committed; zero if unknown
	exact     bool      // false if written is an estimate, or still the time of an earlier record
	read      int64     // the value of End when the record was last read
	noRecords bool      // up to read, the log had only transaction markers, aborted records or gaps

	arrived time.Time     // when the watcher saw the record at Committed arrive; zero if it did not
	stamped time.Time     // when delay was last measured
	delay   time.Duration // between that timestamp and the arrival of its record

	unreadable  bool      // the last read of the record has failed
	moved       time.Time // when Committed last advanced; zero if that was not seen
	standsSince time.Time // since when records have waited at Committed, without what a new Member excuses
	waitsSince  time.Time // the same, or since that Member was last busy with a backlog
	grew        bool      // End has grown since a change of Member last restarted the wait
	ownedSince  time.Time // when Member last changed
	newOwners   int       // how many members have taken over the partition while it made no progress
	waits       waits

	aside    facts.AsideList
	metadata string // of the committed offset
}

func (p *Position) place() client.TopicPartition {
	return client.TopicPartition{Topic: p.Topic, Partition: p.Partition}
}

// Quorum is the KRaft quorum: the controllers, and the observers of their log.
type Quorum struct {
	Leader        int32   `json:"leader"`
	Epoch         int32   `json:"epoch"`
	HighWatermark int64   `json:"high_watermark"`
	Nodes         []Voter `json:"nodes"`
	Problem       string  `json:"problem,omitempty"`
}

// Voter is a node of the Quorum.
type Voter struct {
	ID         int32   `json:"id"`
	Role       string  `json:"role"` // leader, follower or observer
	End        int64   `json:"end"`  // -1 if the leader has not heard of it
	Lag        int64   `json:"lag"`
	SinceFetch float64 `json:"seconds_since_fetch"` // -1 if unknown
}

// Without returns a state in whose topics these brokers neither lead nor are in sync.
func (s *State) Without(brokers []int32) *State {
	if len(brokers) == 0 {
		return s
	}
	isDown := func(id int32) bool { return slices.Contains(brokers, id) }
	next := *s
	next.Topics = make([]*Topic, len(s.Topics))
	for i, old := range s.Topics {
		t := *old
		t.Partitions = slices.Clone(t.Partitions)
		for n := range t.Partitions {
			p := &t.Partitions[n]
			p.ISR = slices.DeleteFunc(slices.Clone(p.ISR), isDown)
			if isDown(p.Leader) {
				p.Leader = -1
			}
		}
		t.countHealth()
		next.Topics[i] = &t
	}
	return &next
}

// Topic returns a topic, or nil.
func (s *State) Topic(name string) *Topic {
	if i, ok := slices.BinarySearchFunc(s.Topics, name, func(t *Topic, name string) int { return strings.Compare(t.Name, name) }); ok {
		return s.Topics[i]
	}
	return nil
}

// Group returns a group, or nil.
func (s *State) Group(id string) *Group {
	if i, ok := slices.BinarySearchFunc(s.Groups, id, func(g *Group, id string) int { return strings.Compare(g.ID, id) }); ok {
		return s.Groups[i]
	}
	return nil
}

// Broker returns a broker, or nil.
func (s *State) Broker(id int32) *Broker {
	if i := slices.IndexFunc(s.Brokers, func(b Broker) bool { return b.ID == id }); i >= 0 {
		return &s.Brokers[i]
	}
	return nil
}

// Partition returns a partition, or nil. The topic may be nil.
func (t *Topic) Partition(id int32) *Partition {
	if t == nil || id < 0 || int(id) >= len(t.Partitions) {
		return nil
	}
	return &t.Partitions[id]
}

// Position returns where the group is in a partition, or nil.
func (g *Group) Position(topic string, partition int32) *Position {
	wanted := client.TopicPartition{Topic: topic, Partition: partition}
	if i, ok := slices.BinarySearchFunc(g.Positions, wanted, func(p Position, tp client.TopicPartition) int { return p.place().Compare(tp) }); ok {
		return &g.Positions[i]
	}
	return nil
}
