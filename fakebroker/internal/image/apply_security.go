package image

import (
	"fmt"
	"maps"

	"github.com/ottla-kafka/ottla/fakebroker/internal/logrecord"
	"github.com/ottla-kafka/ottla/fakebroker/internal/quota"
	"github.com/ottla-kafka/ottla/fakebroker/internal/scram"
	"github.com/ottla-kafka/ottla/wire/acl"
)

// ACLsChanged reports whether an ACL was added or removed.
func (d *Delta) ACLsChanged() bool { return d.aclsChanged }

// QuotasChanged reports whether a quota was set or removed.
func (d *Delta) QuotasChanged() bool { return d.quotasChanged }

func (d *Delta) addACL(r *logrecord.AccessControlEntryRecord) error {
	d.aclsChanged = true
	d.acls.Set(r.Id, acl.ACL{Permission: acl.Permission(r.PermissionType), Principal: r.Principal, Host: r.Host, Operation: acl.Operation(r.Operation),
		Resource: acl.Resource{Type: acl.ResourceType(r.ResourceType), Name: r.ResourceName, Pattern: acl.Pattern(r.PatternType)}})
	return nil
}

func (d *Delta) removeACL(r *logrecord.RemoveAccessControlEntryRecord) error {
	d.aclsChanged = true
	if !d.acls.Delete(r.Id) {
		return fmt.Errorf("there is no ACL with id %s", r.Id)
	}
	return nil
}

func (d *Delta) setScram(r *logrecord.UserScramCredentialRecord) error {
	d.scram.Set(ScramKey{r.Name, scram.Mechanism(r.Mechanism)},
		&scram.Credential{Salt: r.Salt, StoredKey: r.StoredKey, ServerKey: r.ServerKey, Iterations: r.Iterations})
	return nil
}

func (d *Delta) removeScram(r *logrecord.RemoveUserScramCredentialRecord) error {
	if !d.scram.Delete(ScramKey{r.Name, scram.Mechanism(r.Mechanism)}) {
		return fmt.Errorf("user %q has no credential of mechanism %d", r.Name, r.Mechanism)
	}
	return nil
}

// setQuota sets or removes one quota of an entity.
func (d *Delta) setQuota(r *logrecord.ClientQuotaRecord) error {
	var e quota.Entity
	for i := range r.Entity {
		part := e.Part(r.Entity[i].EntityType)
		if part == nil {
			return fmt.Errorf("quotas have no entity of type %q", r.Entity[i].EntityType)
		}
		*part = quota.Default
		if r.Entity[i].EntityName != nil {
			*part = quota.Named(*r.Entity[i].EntityName)
		}
	}
	d.quotasChanged = true
	old, _ := d.quotas.Get(e)
	values := maps.Clone(old)
	if r.Remove {
		delete(values, r.Key)
	} else {
		if values == nil {
			values = make(map[string]float64)
		}
		values[r.Key] = r.Value
	}
	if len(values) == 0 {
		d.quotas.Delete(e)
		return nil
	}
	d.quotas.Set(e, values)
	return nil
}
