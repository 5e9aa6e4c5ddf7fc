package request

import (
	"github.com/ottla-kafka/ottla/fakebroker/internal/authorizer"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/errresp"
	"github.com/ottla-kafka/ottla/wire/acl"
)

var (
	TopicOperations   = bitsOf(acl.TopicType.Operations())
	ClusterOperations = bitsOf(acl.ClusterType.Operations())
	GroupOperations   = bitsOf(acl.GroupType.Operations())
)

func bitsOf(operations []acl.Operation) (set int32) {
	for _, o := range operations {
		set |= 1 << o
	}
	return set
}

func OperationsIf(asked bool, all int32) int32 {
	if asked {
		return all
	}
	return errresp.OperationsOmitted
}

// AuthorizedOperations returns the operations that the client may do with a resource, unless the handler's answer says that it did not
// ask.
func (r *Request) AuthorizedOperations(answer int32, t acl.ResourceType, name string) (set int32) {
	if answer == errresp.OperationsOmitted {
		return errresp.OperationsOmitted
	}
	for _, o := range t.Operations() {
		if r.Authorize(o, t, name, authorizer.Told) {
			set |= 1 << o
		}
	}
	return set
}
