package acl

import "strings"

// Filter selects rules. A field that is zero, or AnyType and so on, matches every rule.
type Filter struct {
	Type       ResourceType
	Name       string // of the resource
	Pattern    Pattern
	Principal  string
	Host       string
	Operation  Operation
	Permission Permission
}

// Exactly returns the filter that matches only this rule.
func (a ACL) Exactly() Filter {
	return Filter{a.Type, a.Name, a.Pattern, a.Principal, a.Host, a.Operation, a.Permission}
}

// Matches reports whether a rule matches the filter. With the pattern Match, all rules that apply to the name match,
// including prefixed and wildcard ones.
func (f Filter) Matches(a ACL) bool {
	switch {
	case f.Type > AnyType && f.Type != a.Type,
		f.Principal != "" && f.Principal != a.Principal,
		f.Host != "" && f.Host != a.Host,
		f.Operation > AnyOperation && f.Operation != a.Operation,
		f.Permission > AnyPermission && f.Permission != a.Permission,
		f.Pattern > Match && f.Pattern != a.Pattern:
		return false
	case f.Name == "":
		return true
	case f.Pattern == Match:
		return a.Name == f.Name || (a.Pattern == Literal && a.Name == "*") || (a.Pattern == Prefixed && strings.HasPrefix(f.Name, a.Name))
	}
	return f.Name == a.Name
}
