//go:build explore

// Package explore lends txn/internal/machine to the simulations in fakebroker/internal/sim, which join it to
// the broker's internal packages. It exists only with their build tag.
package explore

import "github.com/ottla-kafka/ottla/txn/internal/machine"

// The types that the simulations use.
type (
	AbortAsked        = machine.AbortAsked
	Answered          = machine.Answered
	BatchFailed       = machine.BatchFailed
	Begun             = machine.Begun
	Checked           = machine.Checked
	CommitAllowed     = machine.CommitAllowed
	CommitAsked       = machine.CommitAsked
	CommitRecalled    = machine.CommitRecalled
	Config            = machine.Config
	Coordinator       = machine.Coordinator
	CoordinatorFailed = machine.CoordinatorFailed
	CoordinatorFound  = machine.CoordinatorFound
	Ended             = machine.Ended
	Event             = machine.Event
	Failed            = machine.Failed
	Finish            = machine.Finish
	Flushed           = machine.Flushed
	Machine           = machine.Machine
	OffsetJob         = machine.OffsetJob
	OffsetsGiven      = machine.OffsetsGiven
	Outcome           = machine.Outcome
	PartitionOffset   = machine.PartitionOffset
	PartitionsUsed    = machine.PartitionsUsed
	Request           = machine.Request
	Started           = machine.Started
	Woke              = machine.Woke
)

// The constants that the simulations use.
const (
	Aborted       = machine.Aborted
	Committed     = machine.Committed
	Committing    = machine.Committing
	Doomed        = machine.Doomed
	InDoubt       = machine.InDoubt
	InTransaction = machine.InTransaction
	Initializing  = machine.Initializing
	Over          = machine.Over
	Ready         = machine.Ready
)

// The functions and variables that the simulations use.
var (
	Allowed = machine.Allowed
	Never   = machine.Never
	New     = machine.New
)
