package quota

import (
	"cmp"
	"strings"
)

// Entity is the subject of a quota: a user, a client id, both, or an IP address. The zero value matches no client.
type Entity struct {
	User, ClientID, IP Name
}

// Name is one part of an entity.
type Name struct {
	Set     bool   // the entity has this part
	Default bool   // all names that have no quota of their own
	Value   string // the name otherwise
}

// Named returns the entity part for one specific name.
func Named(value string) Name { return Name{Set: true, Value: value} }

// Default is the part for all names that have no quota of their own.
var Default = Name{Set: true, Default: true}

// The types of parts, as Apache Kafka names them.
const (
	UserPart     = "user"
	ClientIDPart = "client-id"
	IPPart       = "ip"
)

// A Part is a part of an entity with its type.
type Part struct {
	Type string
	Name
}

// Parts returns the parts that are set, in the order of Apache Kafka's responses.
func (e Entity) Parts() []Part {
	var parts []Part
	for _, p := range []Part{{ClientIDPart, e.ClientID}, {UserPart, e.User}, {IPPart, e.IP}} {
		if p.Set {
			parts = append(parts, p)
		}
	}
	return parts
}

// Part returns a pointer to the part of e with the given type, or nil for an unknown type.
func (e *Entity) Part(kind string) *Name {
	switch kind {
	case UserPart:
		return &e.User
	case ClientIDPart:
		return &e.ClientID
	case IPPart:
		return &e.IP
	}
	return nil
}

// String returns the entity as in "client-id=<default> user=alice".
func (e Entity) String() string {
	var words []string
	for _, p := range e.Parts() {
		value := p.Value
		if p.Default {
			value = "<default>"
		}
		words = append(words, p.Type+"="+value)
	}
	return strings.Join(words, " ")
}

// Compare orders entities: by user, client id and address, the default before names.
func Compare(a, b Entity) int {
	return cmp.Or(compareNames(a.User, b.User), compareNames(a.ClientID, b.ClientID), compareNames(a.IP, b.IP))
}

func compareNames(a, b Name) int {
	rank := func(n Name) int {
		switch {
		case !n.Set:
			return 0
		case n.Default:
			return 1
		}
		return 2
	}
	return cmp.Or(cmp.Compare(rank(a), rank(b)), cmp.Compare(a.Value, b.Value))
}
