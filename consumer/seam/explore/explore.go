//go:build explore

// Package explore lends consumer/internal/machine to the simulations in fakebroker/internal/sim, which join it to
// the broker's internal packages. It exists only with their build tag.
package explore

import "github.com/ottla-kafka/ottla/consumer/internal/machine"

// The types that the simulations use.
type (
	Answer       = machine.Answer
	AnswerKind   = machine.AnswerKind
	Claim        = machine.Claim
	ClaimEvent   = machine.ClaimEvent
	ClaimState   = machine.ClaimState
	Job[T any]   = machine.Job[T]
	Loan[T any]  = machine.Loan[T]
	Loans[T any] = machine.Loans[T]
	Position     = machine.Position
	Work[T any]  = machine.Work[T]
)

// The constants that the simulations use.
const (
	Accept          = machine.Accept
	ByKey           = machine.ByKey
	ClaimCommitted  = machine.ClaimCommitted
	ClaimCommitting = machine.ClaimCommitting
	ClaimDrained    = machine.ClaimDrained
	ClaimDraining   = machine.ClaimDraining
	ClaimEnded      = machine.ClaimEnded
	ClaimLost       = machine.ClaimLost
	ClaimOverdue    = machine.ClaimOverdue
	ClaimReading    = machine.ClaimReading
	ClaimReleased   = machine.ClaimReleased
	ClaimResolved   = machine.ClaimResolved
	ClaimRevoking   = machine.ClaimRevoking
	ClaimStarting   = machine.ClaimStarting
	Reject          = machine.Reject
	Release         = machine.Release
	Renew           = machine.Renew
)

// NewWork is a function, because a variable cannot be generic.
func NewWork[T any](from Position, order machine.Order) *Work[T] {
	return machine.NewWork[T](from, order)
}
