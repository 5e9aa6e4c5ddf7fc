package authorizer

import (
	"maps"
	"slices"

	"github.com/ottla-kafka/ottla/wire/acl"
)

// Need describes what happens to a request when an action is denied.
type Need int8

// The effects of a denial, from strongest to weakest.
const (
	Required      Need = iota // the client gets an error
	AnyTopic                  // likewise, but the permission on any one topic is enough
	Noted                     // the response omits something
	Shown                     // likewise, and Apache Kafka does not log the denial
	Instead                   // other permissions are checked instead; not logged
	Informational             // none: the client only lists its authorized operations
)

// maxEntries limits an AuditLog. Further distinct actions are not recorded.
const maxEntries = 100_000

// An Entry is an action with its decision.
type Entry struct {
	Action
	Decision Decision
	Need     Need
	Request  string // the API that first caused the check, such as Fetch
	Times    int
}

// An AuditLog records each distinct authorization check once, with a count. The zero value is empty.
type AuditLog struct {
	entries []Entry
	at      map[entryKey]int
}

type entryKey struct {
	Action
	need    Need
	allowed bool
}

// Add records a check.
func (l *AuditLog) Add(request string, q Action, d Decision, need Need) {
	key := entryKey{q, need, d.Allowed}
	if i, ok := l.at[key]; ok {
		l.entries[i].Times++
		return
	}
	if len(l.entries) == maxEntries {
		return
	}
	if l.at == nil {
		l.at = make(map[entryKey]int)
	}
	l.at[key] = len(l.entries)
	l.entries = append(l.entries, Entry{q, d, need, request, 1})
}

// Denied returns, in order, the denials that caused an error or an omission that Apache Kafka logs.
func (l *AuditLog) Denied() []Entry {
	var denied []Entry
	for _, e := range l.entries {
		if !e.Decision.Allowed && e.Need <= Noted {
			denied = append(denied, e)
		}
	}
	return denied
}

// Needed returns the smallest set of rules under which no client would have got an error. Super users need none.
func (l *AuditLog) Needed() acl.Rules {
	var needed acl.Rules
	idempotent := make(map[string]bool) // principals that write idempotently
	for _, e := range l.entries {
		if e.Decision.Reason == SuperUser {
			continue
		}
		switch {
		case e.Need == AnyTopic, e.Need == Instead && e.Operation == acl.IdempotentWrite && e.Decision.Allowed:
			idempotent[e.Principal] = true
		case e.Need == Required, e.Need == Instead && e.Decision.Allowed && e.Operation != acl.ClusterAction:
			needed = append(needed, acl.Allow(e.Principal, acl.Resource{Type: e.Type, Name: e.Name, Pattern: acl.Literal}, e.Operation)...)
		}
	}
	for _, principal := range slices.Sorted(maps.Keys(idempotent)) {
		writes := func(a acl.ACL) bool {
			return a.Principal == principal && a.Type == acl.TopicType && a.Operation == acl.Write
		}
		if !slices.ContainsFunc(needed, writes) {
			needed = append(needed, acl.Allow(principal, acl.Cluster(), acl.IdempotentWrite)...)
		}
	}
	slices.SortFunc(needed, acl.Compare)
	needed = slices.Compact(needed)
	return slices.DeleteFunc(slices.Clone(needed), func(a acl.ACL) bool {
		return slices.ContainsFunc(needed, func(b acl.ACL) bool {
			return a != b && a.Principal == b.Principal && a.Resource == b.Resource && b.Operation.Includes(a.Operation)
		})
	})
}
