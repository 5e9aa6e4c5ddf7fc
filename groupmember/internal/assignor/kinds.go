package assignor

import "github.com/ottla-kafka/ottla/groupmember/internal/machine"

// Range is Kafka's RangeAssignor.
type Range struct{ eager }

// RoundRobin is Kafka's RoundRobinAssignor.
type RoundRobin struct{ eager }

// Sticky is Kafka's StickyAssignor.
type Sticky struct{ eager }

// CooperativeSticky is Kafka's CooperativeStickyAssignor.
type CooperativeSticky struct{}

// Name is "range".
func (Range) Name() string { return "range" }

// Name is "roundrobin".
func (RoundRobin) Name() string { return "roundrobin" }

// Name is "sticky".
func (Sticky) Name() string { return "sticky" }

// Name is "cooperative-sticky".
func (CooperativeSticky) Name() string { return "cooperative-sticky" }

// Cooperative is true.
func (CooperativeSticky) Cooperative() bool { return true }

// eager has the defaults of an assignor whose members give up all partitions in each rebalance.
type eager struct{}

// Cooperative is false.
func (eager) Cooperative() bool { return false }

// UserData is nothing.
func (eager) UserData([]machine.TopicPartition, int32) []byte { return nil }
