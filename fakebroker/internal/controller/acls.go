package controller

import (
	"net/netip"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/logrecord"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/acl"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// maxRemovedACLs bounds what one DeleteAcls removes, as in Apache Kafka.
const maxRemovedACLs = 10_000

// createACLs adds ACLs. An existing one is no error, and is not written again.
func (c *Controller) createACLs(v View, r *message.CreateAclsRequest) Result {
	resp := &message.CreateAclsResponse{Results: make([]message.AclCreationResult, len(r.Creations))}
	there := make(map[acl.ACL]bool)
	for a := range v.Image.ACLs() {
		there[a] = true
	}
	var records []image.Record
	for i := range r.Creations {
		a := aclOf(&r.Creations[i])
		if err := checkACL(v.Image, a); err.failed() {
			resp.Results[i] = message.AclCreationResult{ErrorCode: int16(err.code), ErrorMessage: err.message}
			continue
		}
		resp.Results[i].ErrorMessage = new("")
		if !there[a] {
			there[a] = true
			stored := image.StoredACL{ID: c.opts.NewUUID(), ACL: a}
			records = append(records, stored.Record())
		}
	}
	return Result{Records: records, Response: resp}
}

func aclOf(r *message.AclCreation) acl.ACL {
	return acl.ACL{Permission: acl.Permission(r.PermissionType), Principal: r.Principal, Host: r.Host, Operation: acl.Operation(r.Operation),
		Resource: acl.Resource{Type: acl.ResourceType(r.ResourceType), Name: r.ResourceName, Pattern: acl.Pattern(r.ResourcePatternType)}}
}

// checkACL rejects an invalid ACL, with Apache Kafka's texts.
func checkACL(i *image.Image, a acl.ACL) apiError {
	switch {
	case a.Type == acl.ClusterType && a.Name != acl.ClusterName:
		return invalid("The only valid name for the CLUSTER resource is kafka-cluster")
	case a.Name == "":
		return invalid("Invalid empty resource name")
	case a.Type <= acl.AnyType:
		return invalid("Invalid resourceType %s", a.Type)
	case a.Pattern != acl.Literal && a.Pattern != acl.Prefixed:
		return invalid("Invalid patternType %s", a.Pattern)
	case a.Operation <= acl.AnyOperation:
		return invalid("Invalid operation %s", a.Operation)
	case a.Permission <= acl.AnyPermission:
		return invalid("Invalid permissionType %s", a.Permission)
	case !strings.Contains(a.Principal, ":"):
		return invalid("Could not parse principal from `%s` (no colon is present separating the principal type from the principal name)", a.Principal)
	case a.Host == "":
		return invalid("Host pattern cannot be null or empty")
	case a.Host == "*" || !strings.Contains(a.Host, "/"):
		return apiError{}
	case !i.MetadataVersion().HostRanges():
		return invalid("CIDR-based ACL host patterns require metadata version 4.4-IV1 or higher.")
	}
	if _, err := netip.ParsePrefix(a.Host); err != nil {
		return invalid("Invalid CIDR notation '%s': want an address and its bits, such as 10.0.0.0/8", a.Host)
	}
	return apiError{}
}

// deleteACLs removes the ACLs that the filters match. An ACL that two filters match is in both results, and is removed
// once.
func (c *Controller) deleteACLs(v View, r *message.DeleteAclsRequest) Result {
	resp := &message.DeleteAclsResponse{FilterResults: make([]message.DeleteAclsFilterResult, len(r.Filters))}
	stored := v.Image.StoredACLs()
	removed := make(map[wire.UUID]bool)
	var records []image.Record
	for i := range r.Filters {
		f, out := &r.Filters[i], &resp.FilterResults[i]
		out.MatchingAcls = []message.DeleteAclsMatchingAcl{}
		if unknownFilter(f) {
			out.ErrorCode, out.ErrorMessage = int16(errcode.InvalidRequest), new("Unknown patternFilter.")
			continue
		}
		matches := FilterOf(f)
		for _, a := range stored {
			if !matches(a.ACL) {
				continue
			}
			if !removed[a.ID] {
				removed[a.ID] = true
				records = append(records, image.Record{Record: &logrecord.RemoveAccessControlEntryRecord{Id: a.ID}})
			}
			out.MatchingAcls = append(out.MatchingAcls,
				message.DeleteAclsMatchingAcl{ResourceType: int8(a.Type), ResourceName: a.Name, PatternType: int8(a.Pattern),
					Principal: a.Principal, Host: a.Host, Operation: int8(a.Operation), PermissionType: int8(a.Permission)})
		}
	}
	if len(records) > maxRemovedACLs {
		err := invalid("Cannot remove more than %d acls in a single delete operation.", maxRemovedACLs)
		for i := range resp.FilterResults {
			resp.FilterResults[i] = message.DeleteAclsFilterResult{ErrorCode: int16(err.code), ErrorMessage: err.message}
		}
		return Result{Response: resp}
	}
	return Result{Records: records, Response: resp}
}

func unknownFilter(f *message.DeleteAclsFilter) bool {
	return f.ResourceTypeFilter < int8(acl.AnyType) || f.PatternTypeFilter < int8(acl.AnyPattern) || f.Operation < int8(acl.AnyOperation) ||
		f.PermissionType < int8(acl.AnyPermission)
}

// FilterOf converts a filter of the protocol into a predicate. A null field matches everything, and an empty string
// matches nothing.
func FilterOf(f *message.DeleteAclsFilter) func(acl.ACL) bool {
	empty := func(s *string) bool { return s != nil && *s == "" }
	if empty(f.ResourceNameFilter) || empty(f.PrincipalFilter) || empty(f.HostFilter) {
		return func(acl.ACL) bool { return false }
	}
	text := func(s *string) string {
		if s == nil {
			return ""
		}
		return *s
	}
	return acl.Filter{Type: acl.ResourceType(f.ResourceTypeFilter), Name: text(f.ResourceNameFilter), Pattern: acl.Pattern(f.PatternTypeFilter),
		Principal: text(f.PrincipalFilter), Host: text(f.HostFilter),
		Operation: acl.Operation(f.Operation), Permission: acl.Permission(f.PermissionType)}.Matches
}
