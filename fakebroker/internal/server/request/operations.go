package request

import (
	"github.com/ottla-kafka/ottla/fakebroker/internal/authorizer"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/errresp"
	"github.com/ottla-kafka/ottla/wire/acl"
)

// All operations of each resource type, as bit sets of ACL operation codes. Handlers respond with these, and package
// authz reduces them to what the client may do.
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

// OperationsIf returns all if the client has requested authorized operations, and errresp.OperationsOmitted otherwise.
func OperationsIf(requested bool, all int32) int32 {
	if requested {
		return all
	}
	return errresp.OperationsOmitted
}

// AuthorizedOperations returns the operations that the client may do with a resource, as a bit set. If the handler has
// set the field to errresp.OperationsOmitted, that value is returned.
func (r *Request) AuthorizedOperations(operations int32, t acl.ResourceType, name string) (set int32) {
	if operations == errresp.OperationsOmitted {
		return errresp.OperationsOmitted
	}
	for _, o := range t.Operations() {
		if r.Authorize(o, t, name, authorizer.Informational) {
			set |= 1 << o
		}
	}
	return set
}
