package console

import (
	"errors"

	"github.com/ottla-kafka/ottla/wire/acl"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// aclData is the page of ACLs.
type aclData struct {
	Authorizer bool     `json:"authorizer"` // without one there are no ACLs, and everything is allowed
	Rules      []aclRow `json:"acls"`
}

type aclRow struct {
	Principal  string `json:"principal"`
	Permission string `json:"permission"`
	Operation  string `json:"operation"`
	Type       string `json:"resource_type"`
	Name       string `json:"resource_name"`
	Pattern    string `json:"pattern"`
	Host       string `json:"host"`
}

func (v *view) acls() (any, error) {
	rules, err := v.c.admin.DescribeACLs(v.ctx(), acl.Filter{})
	if errors.Is(err, errcode.SecurityDisabled) {
		return aclData{Rules: []aclRow{}}, nil
	}
	var rows []aclRow
	for _, a := range rules {
		rows = append(rows, aclRow{a.Principal, a.Permission.String(), a.Operation.String(), a.Type.String(), a.Name,
			a.Pattern.String(), a.Host})
	}
	return aclData{true, matching(v, rows, func(a aclRow) string { return a.Principal + "\n" + a.Name }, nil)}, err
}

func (v *view) ACLTable(d aclData) part[aclRow] { return paged(v, d.Rules) }
