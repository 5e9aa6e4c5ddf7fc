// Package seam holds what other packages of this module need from package groupmember. Programs do not use it. Nothing in it is
// promised.
package seam

import (
	"github.com/ottla-kafka/ottla/groupmember"
	"github.com/ottla-kafka/ottla/groupmember/internal/assignor"
	"github.com/ottla-kafka/ottla/groupmember/internal/hooks"
	"github.com/ottla-kafka/ottla/groupmember/machine"
)

// Owned says that a consumer closes the member. The client closes the consumer then, and not the member as well.
func Owned(c *groupmember.Config) { hooks.Owned(c) }

// Kafka's assignors, as package machine takes them.
var (
	Range             machine.Assignor = assignor.Range{}
	RoundRobin        machine.Assignor = assignor.RoundRobin{}
	Sticky            machine.Assignor = assignor.Sticky{}
	CooperativeSticky machine.Assignor = assignor.CooperativeSticky{}
)
