package controller

import (
	"crypto/hmac"
	"crypto/sha512"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/logrecord"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// A TokenRequest is a delegation token request with its sender, whose identity decides what is allowed.
type TokenRequest struct {
	message.Request
	Principal string // such as User:alice
}

// TokenSecret returns a delegation token's HMAC (KIP-48). It is not stored in the metadata: every node with the secret
// key can compute it.
func TokenSecret(key, id string) []byte {
	h := hmac.New(sha512.New, []byte(key))
	h.Write([]byte(id))
	return h.Sum(nil)
}

// delegationToken handles the requests that change delegation tokens.
//
//	Create   DelegationTokenRecord
//	Renew    the same record with a new expiry time, at most the token's maximum
//	Expire   the same, or RemoveDelegationTokenRecord to expire it at once
func (c *Controller) delegationToken(now time.Time, v View, r *TokenRequest) Result {
	layers := c.layers(v.Image)
	key := layers.String("delegation.token.secret.key")
	switch req := r.Request.(type) {
	case *message.RenewDelegationTokenRequest:
		resp := message.NewRenewDelegationTokenResponse()
		t, code := findToken(v.Image, key, req.Hmac, r.Principal, now, true)
		resp.ErrorCode = int16(code)
		if code != errcode.None {
			return Result{Response: resp}
		}
		period := layers.Int("delegation.token.expiry.time.ms")
		if req.RenewPeriodMs > 0 {
			period = min(period, req.RenewPeriodMs)
		}
		changed := withExpiry(t, addMillis(now, period))
		resp.ExpiryTimestampMs = changed.ExpirationTimestamp
		return Result{Records: []image.Record{{Record: changed}}, Response: resp}
	case *message.ExpireDelegationTokenRequest:
		resp := message.NewExpireDelegationTokenResponse()
		t, code := findToken(v.Image, key, req.Hmac, r.Principal, now, req.ExpiryTimePeriodMs >= 0)
		resp.ErrorCode = int16(code)
		if code != errcode.None {
			return Result{Response: resp}
		}
		if req.ExpiryTimePeriodMs < 0 {
			resp.ExpiryTimestampMs = now.UnixMilli()
			return Result{Records: []image.Record{{Record: &logrecord.RemoveDelegationTokenRecord{TokenId: t.TokenId}}}, Response: resp}
		}
		changed := withExpiry(t, addMillis(now, req.ExpiryTimePeriodMs))
		resp.ExpiryTimestampMs = changed.ExpirationTimestamp
		return Result{Records: []image.Record{{Record: changed}}, Response: resp}
	}
	return c.createToken(now, layers, key, r.Request.(*message.CreateDelegationTokenRequest), r.Principal)
}

func (c *Controller) createToken(now time.Time, layers *config.Layers, key string, r *message.CreateDelegationTokenRequest, requester string) Result {
	owner := requester
	if r.OwnerPrincipalName != nil && *r.OwnerPrincipalName != "" && r.OwnerPrincipalType != nil {
		owner = *r.OwnerPrincipalType + ":" + *r.OwnerPrincipalName
	}
	resp := message.NewCreateDelegationTokenResponse()
	resp.PrincipalType, resp.PrincipalName, _ = strings.Cut(owner, ":")
	resp.TokenRequesterPrincipalType, resp.TokenRequesterPrincipalName, _ = strings.Cut(requester, ":")
	if key == "" {
		resp.ErrorCode = int16(errcode.DelegationTokenAuthDisabled)
		return Result{Response: resp}
	}
	t := &logrecord.DelegationTokenRecord{Owner: owner, Requester: requester, TokenId: c.opts.NewUUID().String(), IssueTimestamp: now.UnixMilli()}
	for _, renewer := range r.Renewers {
		if renewer.PrincipalType != "User" {
			resp.ErrorCode = int16(errcode.InvalidPrincipalType)
			return Result{Response: resp}
		}
		t.Renewers = append(t.Renewers, renewer.PrincipalType+":"+renewer.PrincipalName)
	}
	life := layers.Int("delegation.token.max.lifetime.ms")
	if r.MaxLifetimeMs > 0 {
		life = min(life, r.MaxLifetimeMs)
	}
	t.MaxTimestamp = addMillis(now, life)
	t.ExpirationTimestamp = min(t.MaxTimestamp, addMillis(now, layers.Int("delegation.token.expiry.time.ms")))
	resp.IssueTimestampMs = t.IssueTimestamp
	resp.MaxTimestampMs = t.MaxTimestamp
	resp.ExpiryTimestampMs = t.ExpirationTimestamp
	resp.TokenId, resp.Hmac = t.TokenId, TokenSecret(key, t.TokenId)
	return Result{Records: []image.Record{{Record: t}}, Response: resp}
}

// findToken returns the token with this HMAC, if principal is its owner or a renewer. It scans all tokens, because only
// their ids are stored.
func findToken(i *image.Image, key string, secret []byte, principal string, now time.Time, alive bool) (*logrecord.DelegationTokenRecord, errcode.Code) {
	if key == "" {
		return nil, errcode.DelegationTokenAuthDisabled
	}
	for _, t := range i.Tokens() {
		switch {
		case !hmac.Equal(TokenSecret(key, t.TokenId), secret):
		case t.Owner != principal && !slices.Contains(t.Renewers, principal):
			return nil, errcode.DelegationTokenOwnerMismatch
		case alive && ended(t, now):
			return nil, errcode.DelegationTokenExpired
		default:
			return t, errcode.None
		}
	}
	return nil, errcode.DelegationTokenNotFound
}

func ended(t *logrecord.DelegationTokenRecord, now time.Time) bool {
	return min(t.MaxTimestamp, t.ExpirationTimestamp) < now.UnixMilli()
}

// withExpiry returns a copy of the token that expires at the given time, or at its maximum if that is earlier.
func withExpiry(t *logrecord.DelegationTokenRecord, at int64) *logrecord.DelegationTokenRecord {
	changed := *t
	changed.ExpirationTimestamp = min(t.MaxTimestamp, at)
	return &changed
}

// addMillis returns now + ms as a Kafka timestamp, or math.MaxInt64 on overflow.
func addMillis(now time.Time, ms int64) int64 {
	if at := now.UnixMilli(); at < math.MaxInt64-ms {
		return at + ms
	}
	return math.MaxInt64
}

// sweepTokens removes the expired tokens.
func (s *changes) sweepTokens() {
	for _, t := range s.image.Tokens() {
		if ended(t, s.now) && len(s.records) < maxElections {
			s.records = append(s.records, image.Record{Record: &logrecord.RemoveDelegationTokenRecord{TokenId: t.TokenId}})
		}
	}
}
