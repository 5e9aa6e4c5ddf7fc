package authorizer

import (
	"slices"

	"github.com/ottla-kafka/ottla/wire/acl"
)

// anyName is a placeholder resource name, the same as in Apache Kafka. Wildcard ACLs or the default decide for it.
const anyName = "hardcode"

// May reports whether q is allowed on at least one resource of its type; q.Name is ignored. This is Kafka's
// authorizeByResourceType, which lets a producer with WRITE on any topic be idempotent.
//
// An ALLOW rule counts unless a DENY rule covers all of its names. Unlike in Decide, implied operations do not count.
func (a *Authorizer) May(q Action) Decision {
	q.Name = anyName
	if d := a.Decide(&q); d.Allowed || !a.loaded {
		return d
	}
	var allowed, denied []acl.ACL
	of := a.types[q.Type]
	if of == nil {
		return Decision{Reason: NoneAtAll}
	}
	for _, byName := range []map[string][]rule{of.literal, of.prefixed} {
		for _, rules := range byName {
			for i := range rules {
				r := &rules[i]
				if !r.isFor(&q) || (r.Operation != q.Operation && r.Operation != acl.All) {
					continue
				}
				if r.Permission == acl.Allowed {
					allowed = append(allowed, r.ACL)
				} else {
					denied = append(denied, r.ACL)
				}
			}
		}
	}
	slices.SortFunc(allowed, acl.Compare) // the reported rule must not depend on map order
	for _, r := range allowed {
		if !slices.ContainsFunc(denied, func(d acl.ACL) bool { return covers(d.Resource, r.Resource) }) {
			return Decision{Allowed: true, Rule: r}
		}
	}
	return Decision{Reason: NoRule}
}

// covers reports whether pattern a matches every name that pattern b matches.
func covers(a, b acl.Resource) bool {
	if a.Pattern == acl.Prefixed {
		return a.Applies(b.Type, b.Name)
	}
	return a.Name == "*" || (a.Name == b.Name && b.Pattern != acl.Prefixed)
}
