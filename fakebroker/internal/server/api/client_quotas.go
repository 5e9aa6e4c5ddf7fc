package api

import (
	"github.com/ottla-kafka/ottla/fakebroker/internal/quota"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// The match types of a filter component.
const (
	matchExact     int8 = 0
	matchDefault   int8 = 1
	matchSpecified int8 = 2 // any name, and the default
)

// handleDescribeClientQuotas lists the quotas of the entities that match all components of a filter. With Strict, an
// entity must have no other parts.
func handleDescribeClientQuotas(b *Node, r *request.Request) {
	req := r.Body.(*message.DescribeClientQuotasRequest)
	resp := message.NewDescribeClientQuotasResponse()
	if refused := checkQuotaFilter(req.Components); refused != nil {
		resp.ErrorCode = int16(refused.code)
		resp.ErrorMessage = &refused.text
		resp.Entries = nil
		r.Respond(resp)
		return
	}
	img := b.Image()
	resp.Entries = []message.DescribeClientQuotasResponseEntryData{}
	for _, e := range img.QuotaEntities() {
		if !quotaMatches(e, req) {
			continue
		}
		row := message.DescribeClientQuotasResponseEntryData{}
		for _, p := range e.Parts() {
			part := message.DescribeClientQuotasResponseEntityData{EntityType: p.Type}
			if !p.Default {
				part.EntityName = &p.Value
			}
			row.Entity = append(row.Entity, part)
		}
		values := img.Quotas(e)
		for _, key := range quota.KeysOf(values) {
			row.Values = append(row.Values, message.ValueData{Key: key, Value: values[key]})
		}
		resp.Entries = append(resp.Entries, row)
	}
	r.Respond(resp)
}

func quotaMatches(e quota.Entity, req *message.DescribeClientQuotasRequest) bool {
	for _, c := range req.Components {
		p := e.Part(c.EntityType)
		if !p.Set {
			return false
		}
		notDefault := c.MatchType == matchDefault && !p.Default
		notExact := c.MatchType == matchExact && (p.Default || p.Value != *c.Match)
		if notDefault || notExact {
			return false
		}
	}
	return !req.Strict || len(e.Parts()) == len(req.Components)
}

// checkQuotaFilter rejects an invalid filter, with Kafka's error messages.
func checkQuotaFilter(components []message.ComponentData) *apiError {
	seen := make(map[string]bool)
	for _, c := range components {
		switch {
		case c.EntityType == "":
			return apiErrorf(errcode.InvalidRequest, "Invalid empty entity type.")
		case seen[c.EntityType]:
			return apiErrorf(errcode.InvalidRequest, "Entity type %s cannot appear more than once in the filter.",
				c.EntityType)
		case new(quota.Entity).Part(c.EntityType) == nil:
			return apiErrorf(errcode.UnsupportedVersion, "Unsupported entity type %s", c.EntityType)
		case c.MatchType == matchExact && c.Match == nil:
			return apiErrorf(errcode.InvalidRequest,
				"Request specified MATCH_TYPE_EXACT, but set match string to null.")
		case c.MatchType == matchDefault && c.Match != nil:
			return apiErrorf(errcode.InvalidRequest,
				"Request specified MATCH_TYPE_DEFAULT, but also specified a match string.")
		case c.MatchType == matchSpecified && c.Match != nil:
			return apiErrorf(errcode.InvalidRequest,
				"Request specified MATCH_TYPE_SPECIFIED, but also specified a match string.")
		case c.MatchType < matchExact || c.MatchType > matchSpecified:
			return apiErrorf(errcode.InvalidRequest, "Unknown match type %d", c.MatchType)
		}
		seen[c.EntityType] = true
	}
	if seen[quota.IPPart] && len(seen) > 1 {
		return apiErrorf(errcode.InvalidRequest, "Invalid entity filter component combination. "+
			"IP filter component should not be used with user or clientId filter component.")
	}
	return nil
}
