package image

import (
	"maps"
	"slices"

	"github.com/ottla-kafka/ottla/fakebroker/internal/logrecord"
	"github.com/ottla-kafka/ottla/fakebroker/internal/quota"
	"github.com/ottla-kafka/ottla/fakebroker/internal/scram"
)

func (i *Image) writeQuotas(add func(Record)) {
	for _, e := range i.QuotaEntities() {
		values := i.Quotas(e)
		for _, key := range slices.Sorted(maps.Keys(values)) {
			add(QuotaRecord(e, key, values[key]))
		}
	}
}

// QuotaRecord sets one quota of an entity.
func QuotaRecord(e quota.Entity, key string, value float64) Record {
	r := &logrecord.ClientQuotaRecord{Key: key, Value: value}
	for _, p := range e.Parts() {
		part := logrecord.ClientQuotaRecordEntityData{EntityType: p.Type}
		if !p.Default {
			part.EntityName = &p.Value
		}
		r.Entity = append(r.Entity, part)
	}
	return Record{r, 0}
}

// Record writes the ACL as a record.
func (a *StoredACL) Record() Record {
	return Record{&logrecord.AccessControlEntryRecord{Id: a.ID, ResourceType: int8(a.Type), ResourceName: a.Name, PatternType: int8(a.Pattern),
		Principal: a.Principal, Host: a.Host, Operation: int8(a.Operation), PermissionType: int8(a.Permission)}, 0}
}

// ScramRecord sets a credential.
func ScramRecord(k ScramKey, c *scram.Credential) Record {
	return Record{&logrecord.UserScramCredentialRecord{Name: k.User, Mechanism: int8(k.Mechanism), Salt: c.Salt, StoredKey: c.StoredKey,
		ServerKey: c.ServerKey, Iterations: c.Iterations}, 0}
}
