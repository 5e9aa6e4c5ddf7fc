package admin

import (
	"context"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/wire/acl"
	"github.com/ottla-kafka/ottla/wire/message"
)

// DescribeACLs returns the ACLs that match the filter, sorted. acl.Filter{} matches all. If the brokers have no
// authorizer, the error matches errcode.SecurityDisabled.
func (a *Admin) DescribeACLs(ctx context.Context, filter acl.Filter) (acl.Rules, error) {
	f := wireFilter(filter)
	req := &message.DescribeAclsRequest{ResourceTypeFilter: f.ResourceTypeFilter,
		ResourceNameFilter: f.ResourceNameFilter, PatternTypeFilter: f.PatternTypeFilter,
		PrincipalFilter: f.PrincipalFilter, HostFilter: f.HostFilter, Operation: f.Operation, PermissionType: f.PermissionType}
	resp, err := request[*message.DescribeAclsResponse](ctx, a, client.AnyBroker(), req)
	if err != nil {
		if resp != nil {
			err = topError(err, "describe", "ACLs", resp.ErrorCode, resp.ErrorMessage)
		}
		return nil, err
	}
	var rules acl.Rules
	for _, r := range resp.Resources {
		for _, e := range r.Acls {
			rules = append(rules, ruleOf(r.ResourceType, r.ResourceName, r.PatternType, e.Principal, e.Host, e.Operation, e.PermissionType))
		}
	}
	sortFunc(rules, acl.Compare)
	return rules, nil
}

func ruleOf(kind int8, name string, pattern int8, principal, host string, operation, permission int8) acl.ACL {
	return acl.ACL{Permission: acl.Permission(permission), Principal: principal, Host: host, Operation: acl.Operation(operation),
		Resource: acl.Resource{Type: acl.ResourceType(kind), Name: name, Pattern: acl.Pattern(pattern)}}
}

// wireFilter converts a filter for the protocol. Fields that are not set become ANY or null.
func wireFilter(f acl.Filter) message.DeleteAclsFilter {
	orNull := func(s string) *string {
		if s == "" {
			return nil
		}
		return &s
	}
	return message.DeleteAclsFilter{ResourceTypeFilter: int8(max(f.Type, acl.AnyType)),
		ResourceNameFilter: orNull(f.Name), PatternTypeFilter: int8(max(f.Pattern, acl.AnyPattern)),
		PrincipalFilter: orNull(f.Principal), HostFilter: orNull(f.Host),
		Operation: int8(max(f.Operation, acl.AnyOperation)), PermissionType: int8(max(f.Permission, acl.AnyPermission))}
}

// CreatedACL is a row of CreateACLs.
type CreatedACL struct {
	ACL acl.ACL
	Err error
}

// CreateACLs adds ACLs. It is no error if one exists.
//
//	adm.CreateACLs(ctx, acl.Allow("User:alice", acl.Topic("orders"), acl.Read)...)
func (a *Admin) CreateACLs(ctx context.Context, rules ...acl.ACL) ([]CreatedACL, error) {
	rules = unique(rules)
	errs := a.rounds(ctx, len(rules), throttled, func(ctx context.Context, left []int, errs []error) {
		req := message.NewCreateAclsRequest()
		for _, i := range left {
			r := rules[i]
			req.Creations = append(req.Creations, message.AclCreation{ResourceType: int8(r.Type), ResourceName: r.Name, ResourcePatternType: int8(r.Pattern),
				Principal: r.Principal, Host: r.Host, Operation: int8(r.Operation), PermissionType: int8(r.Permission)})
		}
		resp, err := request[*message.CreateAclsResponse](ctx, a, client.Controller(), req)
		if err != nil {
			setAll(errs, left, err)
			return
		}
		for n, i := range left { // results have no names, but are in the order of the request
			if n < len(resp.Results) {
				errs[i] = rowError("create ACL", rules[i].String(), resp.Results[n].ErrorCode, resp.Results[n].ErrorMessage)
			} else {
				errs[i] = leftOut("create ACL", rules[i].String())
			}
		}
	})
	rows := make([]CreatedACL, len(rules))
	for i, err := range errs {
		rows[i] = CreatedACL{rules[i], err}
	}
	return rows, outcome(ctx, errs)
}

// DeletedACLs is a row of DeleteACLs.
type DeletedACLs struct {
	Filter acl.Filter
	ACLs   acl.Rules // that were deleted
	Err    error
}

// DeleteACLs deletes the ACLs that match the filters. To delete one ACL, use rule.Exactly().
func (a *Admin) DeleteACLs(ctx context.Context, filters ...acl.Filter) ([]DeletedACLs, error) {
	filters = unique(filters)
	rows := make([]DeletedACLs, len(filters))
	errs := a.rounds(ctx, len(filters), throttled, func(ctx context.Context, left []int, errs []error) {
		req := message.NewDeleteAclsRequest()
		for _, i := range left {
			req.Filters = append(req.Filters, wireFilter(filters[i]))
		}
		resp, err := request[*message.DeleteAclsResponse](ctx, a, client.Controller(), req)
		if err != nil {
			setAll(errs, left, err)
			return
		}
		for n, i := range left {
			if n >= len(resp.FilterResults) {
				errs[i] = leftOut("delete", "ACLs")
				continue
			}
			r := resp.FilterResults[n]
			errs[i] = rowError("delete", "ACLs", r.ErrorCode, r.ErrorMessage)
			for _, m := range r.MatchingAcls {
				rule := ruleOf(m.ResourceType, m.ResourceName, m.PatternType, m.Principal, m.Host, m.Operation, m.PermissionType)
				if m.ErrorCode != 0 {
					errs[i] = rowError("delete ACL", rule.String(), m.ErrorCode, m.ErrorMessage)
					continue
				}
				rows[i].ACLs = append(rows[i].ACLs, rule)
			}
		}
	})
	for i, err := range errs {
		rows[i].Filter, rows[i].Err = filters[i], err
	}
	return rows, outcome(ctx, errs)
}
