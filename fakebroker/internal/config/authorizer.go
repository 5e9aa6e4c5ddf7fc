package config

import "strings"

// The server properties of the authorizer. Apache Kafka passes them to the authorizer's class, so they are not in its
// tables.
const (
	SuperUsers             = "super.users"
	AllowEveryoneIfNoneACL = "allow.everyone.if.no.acl.found"
)

// authorizerKeys says how the authorizer's properties are read.
var authorizerKeys = map[string]*Key{
	SuperUsers:             {Name: SuperUsers, Type: String, valid: anything{}},
	AllowEveryoneIfNoneACL: {Name: AllowEveryoneIfNoneACL, Type: Boolean, valid: anything{}},
}

// Authorizer returns the properties of the authorizer.
func (l *Layers) Authorizer() (superUsers string, allowIfNone bool) {
	return l.static[SuperUsers], strings.EqualFold(strings.TrimSpace(l.static[AllowEveryoneIfNoneACL]), "true")
}
