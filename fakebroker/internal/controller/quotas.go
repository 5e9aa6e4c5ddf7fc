package controller

import (
	"math"
	"net/netip"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/logrecord"
	"github.com/ottla-kafka/ottla/fakebroker/internal/quota"
	"github.com/ottla-kafka/ottla/wire/message"
)

// alterQuotas sets and removes quotas of entities. Each entity is done as a whole or not at all.
func (c *Controller) alterQuotas(v View, r *message.AlterClientQuotasRequest) Result {
	resp := message.NewAlterClientQuotasResponse()
	var records []image.Record
	seen := make(map[quota.Entity]bool)
	for i := range r.Entries {
		entry := &r.Entries[i]
		row := message.AlterClientQuotasResponseEntryData{}
		for _, part := range entry.Entity {
			row.Entity = append(row.Entity, message.AlterClientQuotasResponseEntityData{EntityType: part.EntityType, EntityName: part.EntityName})
		}
		slices.SortStableFunc(row.Entity, func(a, b message.AlterClientQuotasResponseEntityData) int {
			return strings.Compare(a.EntityType, b.EntityType)
		})
		e, err := entityOf(entry.Entity)
		if !err.failed() && seen[e] {
			err = invalid("Ignoring duplicate entity %s", e)
		}
		seen[e] = true
		if !err.failed() {
			var own []image.Record // none after an error
			own, err = quotaChanges(v.Image, e, entry.Ops)
			records = append(records, own...)
		}
		row.ErrorCode, row.ErrorMessage = int16(err.code), err.message
		resp.Entries = append(resp.Entries, row)
	}
	if r.ValidateOnly {
		records = nil
	}
	return Result{Records: records, Response: resp}
}

func entityOf(parts []message.AlterClientQuotasRequestEntityData) (e quota.Entity, _ apiError) {
	if len(parts) == 0 {
		return e, invalid("Invalid empty client quota entity")
	}
	for i := range parts {
		p := e.Part(parts[i].EntityType)
		switch {
		case p == nil:
			return e, invalid("Unhandled client quota entity type: %s", parts[i].EntityType)
		case p.Set:
			return e, invalid("Invalid client quota entity, duplicate entity entry %s", parts[i].EntityType)
		case parts[i].EntityName == nil:
			*p = quota.Default
		case *parts[i].EntityName == "":
			return e, invalid("Empty %s not supported", parts[i].EntityType)
		default:
			*p = quota.Named(*parts[i].EntityName)
		}
	}
	if e.IP.Set {
		if e.User.Set || e.ClientID.Set {
			return e, invalid("Invalid quota entity combination, IP entity shouldnot be combined with User or ClientId")
		}
		if _, err := netip.ParseAddr(e.IP.Value); err != nil && !e.IP.Default && !strings.EqualFold(e.IP.Value, "localhost") {
			return e, invalid("%s is not a valid IP or resolvable host.", e.IP.Value)
		}
	}
	return e, apiError{}
}

// quotaChanges returns a record for each operation that changes a quota.
func quotaChanges(i *image.Image, e quota.Entity, ops []message.OpData) (records []image.Record, _ apiError) {
	there := i.Quotas(e)
	seen := make(map[string]bool, len(ops))
	for _, op := range ops {
		if seen[op.Key] {
			return nil, invalid("Duplicate quota key %s not updating quota for this entity %s", op.Key, e)
		}
		seen[op.Key] = true
		old, set := there[op.Key]
		if op.Remove {
			if set {
				r := image.QuotaRecord(e, op.Key, 0)
				r.Record.(*logrecord.ClientQuotaRecord).Remove = true
				records = append(records, r)
			}
			continue
		}
		if err := checkQuota(e, op.Key, op.Value); err.failed() {
			return nil, err
		}
		if !set || old != op.Value {
			records = append(records, image.QuotaRecord(e, op.Key, op.Value))
		}
	}
	return records, apiError{}
}

// checkQuota checks a value against the type of its key. The messages are Apache Kafka's.
func checkQuota(e quota.Entity, key string, value float64) apiError {
	bad := func(format string) apiError { return invalid(format, key) }
	kind, ok := quota.Keys(e)[key]
	switch {
	case !ok:
		return bad("Invalid configuration key %s")
	case math.IsInf(value, 0) || math.IsNaN(value):
		return bad("Quota %s must be a finite number")
	case value <= 0:
		return bad("Quota %s must be greater than 0")
	case kind == quota.Fraction:
		return apiError{}
	case kind == quota.Int && value > math.MaxInt32:
		return bad("Proposed value for %s is too large for an INT.")
	case value > math.MaxInt64:
		return bad("Proposed value for %s is too large for a LONG.")
	case math.Mod(value, 1) > 1e-6:
		return bad("%s cannot be a fractional value.")
	}
	return apiError{}
}
