package image

import (
	"cmp"
	"iter"
	"slices"

	"github.com/ottla-kafka/ottla/fakebroker/internal/quota"
	"github.com/ottla-kafka/ottla/fakebroker/internal/scram"
	"github.com/ottla-kafka/ottla/fakebroker/internal/timeline"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/acl"
)

// StoredACL is an ACL with the id that its record gave it.
type StoredACL struct {
	ID wire.UUID
	acl.ACL
}

// ScramKey names a credential: a user has one for each mechanism.
type ScramKey struct {
	User      string
	Mechanism scram.Mechanism
}

func hashScramKey(k ScramKey) uint64 { return timeline.String(k.User) + uint64(k.Mechanism) }

func hashEntity(e quota.Entity) uint64 {
	h := uint64(0)
	for _, p := range e.Parts() {
		h = h*31 + timeline.String(p.Type+p.Value)
	}
	return h
}

// ACLs walks the ACLs in an order that depends on their ids alone.
func (i *Image) ACLs() iter.Seq[acl.ACL] { return valuesOf(i.acls) }

// StoredACLs returns all ACLs, by resource, principal and operation.
func (i *Image) StoredACLs() []StoredACL {
	all := make([]StoredACL, 0, i.acls.Len())
	for id, a := range i.acls.All() {
		all = append(all, StoredACL{id, a})
	}
	slices.SortFunc(all, func(a, b StoredACL) int {
		return cmp.Or(acl.Compare(a.ACL, b.ACL), slices.Compare(a.ID[:], b.ID[:]))
	})
	return all
}

// Scram returns the credential of a user for a mechanism, nil when there is none.
func (i *Image) Scram(k ScramKey) *scram.Credential {
	c, _ := i.scram.Get(k)
	return c
}

// ScramKeys returns the credentials that exist, by user and mechanism.
func (i *Image) ScramKeys() []ScramKey {
	return sortedKeys(i.scram, func(a, b ScramKey) int {
		return cmp.Or(cmp.Compare(a.User, b.User), cmp.Compare(a.Mechanism, b.Mechanism))
	})
}

// Quotas returns the quotas of an entity by key, such as producer_byte_rate; nil when it has none.
func (i *Image) Quotas(e quota.Entity) map[string]float64 {
	m, _ := i.quotas.Get(e)
	return m
}

// QuotaEntities returns the entities that have quotas, sorted.
func (i *Image) QuotaEntities() []quota.Entity { return sortedKeys(i.quotas, quota.Compare) }
