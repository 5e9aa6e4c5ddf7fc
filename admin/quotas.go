package admin

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/wire/message"
)

// The quotas that Kafka has. The last one is for addresses, the others are for users and client ids.
const (
	ProducerByteRate       = "producer_byte_rate"       // bytes per second
	ConsumerByteRate       = "consumer_byte_rate"       // bytes per second
	RequestPercentage      = "request_percentage"       // of one thread's time
	ControllerMutationRate = "controller_mutation_rate" // partitions created or deleted per second
	ConnectionCreationRate = "connection_creation_rate" // connections per second
)

// DefaultQuota in a QuotaEntity stands for all names without a quota of their own.
const DefaultQuota = "<default>"

// QuotaEntity is what a quota applies to: a user, a client id, both, or an IP address. Empty fields are not part of it.
type QuotaEntity struct {
	User     string
	ClientID string
	IP       string
}

// String returns the fields that are set, such as "user=alice client-id=<default>".
func (e QuotaEntity) String() string {
	var words []string
	for _, p := range e.parts() {
		words = append(words, p.kind+"="+p.name)
	}
	return strings.Join(words, " ")
}

type quotaPart struct{ kind, name string }

func (e QuotaEntity) parts() (parts []quotaPart) {
	for _, p := range []quotaPart{{"user", e.User}, {"client-id", e.ClientID}, {"ip", e.IP}} {
		if p.name != "" {
			parts = append(parts, p)
		}
	}
	return parts
}

func (e *QuotaEntity) set(kind string, name *string) {
	value := DefaultQuota
	if name != nil {
		value = *name
	}
	switch kind {
	case "user":
		e.User = value
	case "client-id":
		e.ClientID = value
	case "ip":
		e.IP = value
	}
}

// wireName returns the entity's name for the protocol, where null means the default.
func (p quotaPart) wireName() *string {
	if p.name == DefaultQuota {
		return nil
	}
	return &p.name
}

// Quotas is a row of DescribeQuotas.
type Quotas struct {
	Entity QuotaEntity
	Values map[string]float64 // by name, such as ProducerByteRate
}

// DescribeQuotas returns the quotas of all entities that have the fields of filter; QuotaEntity{} returns all quotas. It needs brokers from
// 2.6 on.
func (a *Admin) DescribeQuotas(ctx context.Context, filter QuotaEntity) ([]Quotas, error) {
	req := message.NewDescribeClientQuotasRequest()
	for _, p := range filter.parts() {
		c := message.ComponentData{EntityType: p.kind, Match: p.wireName()}
		if c.Match == nil {
			c.MatchType = 1 // match the default entity
		}
		req.Components = append(req.Components, c)
	}
	resp, err := request[*message.DescribeClientQuotasResponse](ctx, a, client.AnyBroker(), req)
	if err != nil {
		if resp != nil {
			err = topError(err, "describe", "quotas", resp.ErrorCode, resp.ErrorMessage)
		}
		return nil, err
	}
	rows := make([]Quotas, 0, len(resp.Entries))
	for _, e := range resp.Entries {
		row := Quotas{Values: make(map[string]float64, len(e.Values))}
		for _, p := range e.Entity {
			row.Entity.set(p.EntityType, p.EntityName)
		}
		for _, v := range e.Values {
			row.Values[v.Key] = v.Value
		}
		rows = append(rows, row)
	}
	sortBy(rows, func(q Quotas) string { return q.Entity.String() })
	return rows, nil
}

// QuotaChange sets and removes quotas of an entity. Other quotas of the entity stay as they are.
type QuotaChange struct {
	Entity QuotaEntity
	Set    map[string]float64 // by name, such as ProducerByteRate
	Remove []string
}

// AlteredQuotas is a row of AlterQuotas.
type AlteredQuotas struct {
	Entity QuotaEntity
	Err    error
}

// AlterQuotas changes quotas. Name each entity once. It needs brokers from 2.6 on.
func (a *Admin) AlterQuotas(ctx context.Context, changes ...QuotaChange) ([]AlteredQuotas, error) {
	errs := a.rounds(ctx, len(changes), throttled, func(ctx context.Context, left []int, errs []error) {
		req := message.NewAlterClientQuotasRequest()
		for _, i := range left {
			req.Entries = append(req.Entries, changes[i].entry())
		}
		resp, err := request[*message.AlterClientQuotasResponse](ctx, a, client.Controller(), req)
		if err != nil {
			setAll(errs, left, err)
			return
		}
		results := make(map[QuotaEntity]error)
		for _, r := range resp.Entries {
			var e QuotaEntity
			for _, p := range r.Entity {
				e.set(p.EntityType, p.EntityName)
			}
			results[e] = rowError("alter quotas of", e.String(), r.ErrorCode, r.ErrorMessage)
		}
		for _, i := range left {
			var known bool
			errs[i], known = results[changes[i].Entity]
			if !known {
				errs[i] = leftOut("alter quotas of", changes[i].Entity.String())
			}
		}
	})
	rows := make([]AlteredQuotas, len(changes))
	for i, err := range errs {
		rows[i] = AlteredQuotas{changes[i].Entity, err}
	}
	return rows, outcome(ctx, errs)
}

func (c QuotaChange) entry() message.AlterClientQuotasRequestEntryData {
	var e message.AlterClientQuotasRequestEntryData
	for _, p := range c.Entity.parts() {
		e.Entity = append(e.Entity, message.AlterClientQuotasRequestEntityData{EntityType: p.kind, EntityName: p.wireName()})
	}
	for _, key := range slices.Sorted(maps.Keys(c.Set)) {
		e.Ops = append(e.Ops, message.OpData{Key: key, Value: c.Set[key]})
	}
	for _, key := range c.Remove {
		e.Ops = append(e.Ops, message.OpData{Key: key, Remove: true})
	}
	return e
}

// String returns the entity with its quotas.
func (q Quotas) String() string {
	words := []string{q.Entity.String()}
	for _, key := range slices.Sorted(maps.Keys(q.Values)) {
		words = append(words, key+"="+strconv.FormatFloat(q.Values[key], 'f', -1, 64))
	}
	return strings.Join(words, " ")
}
