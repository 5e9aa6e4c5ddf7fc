//go:build explore

// Package explore lends groupmember/internal/machine to the simulations in fakebroker/internal/sim, which join it to
// the broker's internal packages. It exists only with their build tag.
package explore

import (
	"github.com/ottla-kafka/ottla/groupmember/internal/assignor"
	"github.com/ottla-kafka/ottla/groupmember/internal/machine"
)

// The types that the simulations use.
type (
	Answered          = machine.Answered
	Assignment        = machine.Assignment
	Assignor          = machine.Assignor
	Config            = machine.Config
	CoordinatorFailed = machine.CoordinatorFailed
	CoordinatorFound  = machine.CoordinatorFound
	Event             = machine.Event
	Failed            = machine.Failed
	Generation        = machine.Generation
	Leave             = machine.Leave
	Loss              = machine.Loss
	Member            = machine.Member
	Rejoin            = machine.Rejoin
	Resume            = machine.Resume
	Revocation        = machine.Revocation
	Revoked           = machine.Revoked
	Stall             = machine.Stall
	Started           = machine.Started
	Subscribed        = machine.Subscribed
	Suspected         = machine.Suspected
	TopicPartition    = machine.TopicPartition
	TopicRacks        = machine.TopicRacks
	TopologyChanged   = machine.TopologyChanged
	Woke              = machine.Woke
)

// The constants that the simulations use.
const (
	Classic      = machine.Classic
	Consumer     = machine.Consumer
	NoGeneration = machine.NoGeneration
	Stable       = machine.Stable
)

// The functions and variables that the simulations use.
var (
	ComparePartitions = machine.ComparePartitions
	ErrFenced         = machine.ErrFenced
	New               = machine.New
)

// Kafka's assignors, as the machine takes them.
var (
	Range             Assignor = assignor.Range{}
	RoundRobin        Assignor = assignor.RoundRobin{}
	Sticky            Assignor = assignor.Sticky{}
	CooperativeSticky Assignor = assignor.CooperativeSticky{}
)
