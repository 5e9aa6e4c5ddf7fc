package image

import (
	"fmt"
	"maps"

	"github.com/ottla-kafka/ottla/fakebroker/internal/logrecord"
	"github.com/ottla-kafka/ottla/fakebroker/internal/quota"
	"github.com/ottla-kafka/ottla/fakebroker/internal/scram"
	"github.com/ottla-kafka/ottla/fakebroker/internal/timeline"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/acl"
)

// securityEdit are a delta's changes of ACLs, credentials, quotas and delegation tokens; an edit is nil until something changes.
type securityEdit struct {
	acls   timeline.Edit[wire.UUID, acl.ACL]
	scram  timeline.Edit[ScramKey, *scram.Credential]
	quotas timeline.Edit[quota.Entity, map[string]float64]
	tokens timeline.Edit[string, *logrecord.DelegationTokenRecord]
	// What has changed since the base, forks included.
	aclsSeen, quotasSeen bool
}

// ACLsChanged reports whether an ACL was added or removed.
func (d *Delta) ACLsChanged() bool { return d.security.aclsSeen }

// QuotasChanged reports whether a quota was set or removed.
func (d *Delta) QuotasChanged() bool { return d.security.quotasSeen }

func (d *Delta) editACLs() timeline.Edit[wire.UUID, acl.ACL] {
	if d.security.acls == nil {
		d.security.acls = d.img.acls.Edit()
	}
	d.security.aclsSeen = true
	return d.security.acls
}

func (d *Delta) addACL(r *logrecord.AccessControlEntryRecord) error {
	d.editACLs().Set(r.Id, acl.ACL{Permission: acl.Permission(r.PermissionType), Principal: r.Principal, Host: r.Host, Operation: acl.Operation(r.Operation),
		Resource: acl.Resource{Type: acl.ResourceType(r.ResourceType), Name: r.ResourceName, Pattern: acl.Pattern(r.PatternType)}})
	return nil
}

func (d *Delta) removeACL(r *logrecord.RemoveAccessControlEntryRecord) error {
	if !d.editACLs().Delete(r.Id) {
		return fmt.Errorf("there is no ACL with id %s", r.Id)
	}
	return nil
}

func (d *Delta) editScram() timeline.Edit[ScramKey, *scram.Credential] {
	if d.security.scram == nil {
		d.security.scram = d.img.scram.Edit()
	}
	return d.security.scram
}

func (d *Delta) setScram(r *logrecord.UserScramCredentialRecord) error {
	d.editScram().Set(ScramKey{r.Name, scram.Mechanism(r.Mechanism)}, &scram.Credential{Salt: r.Salt, StoredKey: r.StoredKey, ServerKey: r.ServerKey, Iterations: r.Iterations})
	return nil
}

func (d *Delta) removeScram(r *logrecord.RemoveUserScramCredentialRecord) error {
	if !d.editScram().Delete(ScramKey{r.Name, scram.Mechanism(r.Mechanism)}) {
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
	if d.security.quotas == nil {
		d.security.quotas = d.img.quotas.Edit()
	}
	d.security.quotasSeen = true
	old, _ := d.security.quotas.Get(e)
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
		d.security.quotas.Delete(e)
		return nil
	}
	d.security.quotas.Set(e, values)
	return nil
}

// finish puts the edited maps into the image.
func (s *securityEdit) finish(i *Image) {
	if s.acls != nil {
		i.acls = s.acls.Map()
	}
	if s.scram != nil {
		i.scram = s.scram.Map()
	}
	if s.quotas != nil {
		i.quotas = s.quotas.Map()
	}
	if s.tokens != nil {
		i.tokens = s.tokens.Map()
	}
}
