package acl

import (
	"cmp"
	"fmt"
	"strings"
)

// ClusterName is the name of the one resource of type CLUSTER.
const ClusterName = "kafka-cluster"

// Everybody is the wildcard principal, and Everywhere is the wildcard host.
const (
	Everybody  = "User:*"
	Everywhere = "*"
)

// Resource is one resource, or a pattern of names of one type.
type Resource struct {
	Type    ResourceType
	Name    string // "*" is every resource of the type
	Pattern Pattern
}

// Topic is the topic of a name. "*" is every topic.
func Topic(name string) Resource { return Resource{TopicType, name, Literal} }

// Group is the group of an id. "*" is every group.
func Group(id string) Resource { return Resource{GroupType, id, Literal} }

// TransactionalID is a transactional id. "*" is every id.
func TransactionalID(id string) Resource { return Resource{TransactionalIDType, id, Literal} }

// Cluster is the cluster itself.
func Cluster() Resource { return Resource{ClusterType, ClusterName, Literal} }

// Prefixed returns the pattern of all names that begin with the name of r.
func (r Resource) Prefixed() Resource {
	r.Pattern = Prefixed
	return r
}

// String returns type and name, such as "TOPIC orders" or "TOPIC orders-*" for a prefix.
func (r Resource) String() string {
	name := r.Name
	if r.Pattern == Prefixed {
		name += "*"
	}
	return r.Type.String() + " " + name
}

// Applies reports whether a rule for r covers the resource with this type and name.
func (r Resource) Applies(t ResourceType, name string) bool {
	if r.Type != t {
		return false
	}
	if r.Pattern == Prefixed {
		return strings.HasPrefix(name, r.Name)
	}
	return r.Name == name || r.Name == "*"
}

// ACL is one rule.
type ACL struct {
	Permission Permission
	Principal  string // such as User:alice; User:* is every principal
	Host       string // the client's address; * is every address
	Operation  Operation
	Resource
}

// Rules are several ACLs. They print as commands for Apache Kafka's tool.
type Rules []ACL

// Allow returns a rule for each operation: the principal, such as User:alice, may do it from every host.
func Allow(principal string, r Resource, operations ...Operation) Rules {
	return rules(Allowed, principal, r, operations)
}

// Deny returns a rule for each operation: the principal, such as User:alice, may not do it, whatever other rules say.
func Deny(principal string, r Resource, operations ...Operation) Rules {
	return rules(Denied, principal, r, operations)
}

func rules(p Permission, principal string, r Resource, operations []Operation) Rules {
	all := make(Rules, len(operations))
	for i, o := range operations {
		all[i] = ACL{Permission: p, Principal: principal, Host: Everywhere, Operation: o, Resource: r}
	}
	return all
}

// String returns the rule in words: "ALLOW User:alice READ TOPIC orders", with "from 10.0.0.1" for a single host.
func (a ACL) String() string {
	text := fmt.Sprintf("%s %s %s %s", a.Permission, a.Principal, a.Operation, a.Resource)
	if a.Host != Everywhere {
		text += " from " + a.Host
	}
	return text
}

// Compare orders rules by principal, resource, operation, host and permission.
func Compare(a, b ACL) int {
	return cmp.Or(
		cmp.Compare(a.Principal, b.Principal),
		cmp.Compare(a.Type, b.Type),
		cmp.Compare(a.Name, b.Name),
		cmp.Compare(a.Pattern, b.Pattern),
		cmp.Compare(a.Operation, b.Operation),
		cmp.Compare(a.Host, b.Host),
		cmp.Compare(a.Permission, b.Permission),
	)
}

// Check returns why a broker would refuse to store the rule: a field is missing, or has a value that only filters may
// have.
func (a ACL) Check() error {
	kind, name, _ := strings.Cut(a.Principal, ":")
	switch {
	case a.Permission != Allowed && a.Permission != Denied:
		return fmt.Errorf("ACL %s: the permission must be ALLOW or DENY", a)
	case kind == "" || name == "":
		return fmt.Errorf("ACL %s: the principal must have a type and a name, such as User:alice", a)
	case a.Host == "":
		return fmt.Errorf("ACL %s: the host is missing; * is every host", a)
	case a.Operation < All || int(a.Operation) >= len(operationNames):
		return fmt.Errorf("ACL %s: a rule needs an operation", a)
	case a.Type < TopicType || int(a.Type) >= len(typeNames):
		return fmt.Errorf("ACL %s: a rule needs a type of resource", a)
	case a.Name == "":
		return fmt.Errorf("ACL %s: the name of the resource is missing; * is every name", a)
	case a.Pattern != Literal && a.Pattern != Prefixed:
		return fmt.Errorf("ACL %s: the pattern must be LITERAL or PREFIXED", a)
	case a.Type == ClusterType && a.Name != ClusterName:
		return fmt.Errorf("ACL %s: the only resource of type CLUSTER is %s", a, ClusterName)
	}
	return nil
}
