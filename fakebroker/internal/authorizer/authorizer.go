package authorizer

import (
	"iter"
	"net/netip"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/wire/acl"
)

// Config holds the authorizer's server properties.
type Config struct {
	SuperUsers []string // super.users: principals that may do everything
	// AllowIfNone is allow.everyone.if.no.acl.found: everyone may use a resource that has no ACL.
	AllowIfNone bool
}

// ParseSuperUsers reads the value of super.users, principals with ';' between them.
func ParseSuperUsers(value string) []string {
	var users []string
	for u := range strings.SplitSeq(value, ";") {
		u = strings.TrimSpace(u)
		if u != "" {
			users = append(users, u)
		}
	}
	return users
}

// An Authorizer decides actions by one set of ACLs. It is immutable.
type Authorizer struct {
	config Config
	loaded bool
	types  map[acl.ResourceType]*index
}

// index holds the ACLs of one resource type.
type index struct {
	literal  map[string][]rule // "*" is among them
	prefixed map[string][]rule
	lengths  []int // of the prefixes, longest first
}

// A rule is an ACL with its host parsed.
type rule struct {
	acl.ACL
	hosts netip.Prefix // set if the host is a range such as 10.0.0.0/8
}

// isFor reports whether the rule matches q's principal and host.
func (r *rule) isFor(q *Action) bool {
	if r.Principal != q.Principal && r.Principal != acl.Everybody {
		return false
	}
	if r.Host == q.Host || r.Host == acl.Everywhere {
		return true
	}
	if !r.hosts.IsValid() {
		return false
	}
	at, err := netip.ParseAddr(q.Host)
	return err == nil && r.hosts.Contains(at)
}

// Unloaded returns an authorizer for a node without metadata. It allows only super users.
func Unloaded(c Config) *Authorizer { return &Authorizer{config: c} }

// New returns an authorizer for the given ACLs.
func New(c Config, rules iter.Seq[acl.ACL]) *Authorizer {
	a := &Authorizer{config: c, loaded: true, types: make(map[acl.ResourceType]*index)}
	for one := range rules {
		r := rule{ACL: one}
		if strings.Contains(r.Host, "/") {
			r.hosts, _ = netip.ParsePrefix(r.Host) // an invalid range matches no host, as in Apache Kafka
		}
		of := a.types[r.Type]
		if of == nil {
			of = &index{literal: make(map[string][]rule), prefixed: make(map[string][]rule)}
			a.types[r.Type] = of
		}
		if r.Pattern != acl.Prefixed {
			of.literal[r.Name] = append(of.literal[r.Name], r)
			continue
		}
		of.prefixed[r.Name] = append(of.prefixed[r.Name], r)
		if !slices.Contains(of.lengths, len(r.Name)) {
			of.lengths = append(of.lengths, len(r.Name))
		}
	}
	for _, of := range a.types {
		slices.SortFunc(of.lengths, func(a, b int) int { return b - a })
	}
	return a
}

// An Action is an operation that a principal, from a host, attempts on a resource.
type Action struct {
	Principal string // such as User:alice
	Host      string // address of the client, without port
	Operation acl.Operation
	Type      acl.ResourceType
	Name      string
}

// Reason is the basis of a Decision.
type Reason int8

// The reasons for a Decision.
const (
	ByRule    Reason = iota // an ACL, which the decision names
	SuperUser               // the principal is in super.users
	NoRule                  // the resource has ACLs, but none matches the action
	NoneAtAll               // the resource has no ACLs: allow.everyone.if.no.acl.found decides
	NotLoaded               // the metadata is not loaded yet
)

// A Decision is the result of authorizing an Action.
type Decision struct {
	Allowed bool
	Reason  Reason
	Rule    acl.ACL // set if Reason is ByRule
}

// Decide authorizes an action. A DENY rule wins over any ALLOW rule.
func (a *Authorizer) Decide(q *Action) Decision {
	if slices.Contains(a.config.SuperUsers, q.Principal) {
		return Decision{Allowed: true, Reason: SuperUser}
	}
	if !a.loaded {
		return Decision{Reason: NotLoaded}
	}
	s := search{q: q}
	if of := a.types[q.Type]; of != nil && !s.scan(of.literal[q.Name]) && !s.scan(of.literal["*"]) {
		for _, n := range of.lengths {
			if n <= len(q.Name) && s.scan(of.prefixed[q.Name[:n]]) {
				break
			}
		}
	}
	switch {
	case s.deny != nil:
		return Decision{Rule: s.deny.ACL}
	case s.allow != nil:
		return Decision{Allowed: true, Rule: s.allow.ACL}
	case s.any:
		return Decision{Reason: NoRule}
	}
	return Decision{Allowed: a.config.AllowIfNone, Reason: NoneAtAll}
}

// search collects the rules that match one action.
type search struct {
	q           *Action
	any         bool // the resource has ACLs, for any principal
	deny, allow *rule
}

// scan checks rules against the action. It returns true if one denies it, which ends the search.
func (s *search) scan(rules []rule) bool {
	s.any = s.any || len(rules) > 0
	for i := range rules {
		r := &rules[i]
		if !r.isFor(s.q) {
			continue
		}
		if r.Permission != acl.Allowed {
			if r.Operation == s.q.Operation || r.Operation == acl.All {
				s.deny = r
				return true
			}
		} else if s.allow == nil && r.Operation.Includes(s.q.Operation) {
			s.allow = r
		}
	}
	return false
}

// String explains the decision, for logs.
func (d Decision) String() string {
	switch d.Reason {
	case ByRule:
		return d.Rule.String()
	case SuperUser:
		return "super.users has the principal"
	case NoneAtAll:
		return "the resource has no ACLs, and allow.everyone.if.no.acl.found decides"
	case NotLoaded:
		return "the ACLs are not loaded yet"
	}
	return "no ACL allows it"
}
