//go:build explore

// Package explore lends producer/internal/machine to the simulations in fakebroker/internal/sim, which join it to
// the broker's internal packages. It exists only with their build tag.
package explore

import "github.com/ottla-kafka/ottla/producer/internal/machine"

// The types that the simulations use.
type (
	Batch     = machine.Batch
	Config    = machine.Config
	Event     = machine.Event
	Machine   = machine.Machine
	Partition = machine.Partition
	Request   = machine.Request
	Result    = machine.Result
	Verdict   = machine.Verdict
)

// The constants that the simulations use.
const (
	Acked         = machine.Acked
	Begun         = machine.Begun
	Dropped       = machine.Dropped
	Enlisted      = machine.Enlisted
	Gathered      = machine.Gathered
	Hurried       = machine.Hurried
	LeaderChanged = machine.LeaderChanged
	NotWritten    = machine.NotWritten
	Relaxed       = machine.Relaxed
	Replied       = machine.Replied
	Tick          = machine.Tick
	Unknown       = machine.Unknown
)

// The functions and variables that the simulations use.
var (
	Never        = machine.Never
	New          = machine.New
	NewPartition = machine.NewPartition
)
