package api

import (
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/controller"
	"github.com/ottla-kafka/ottla/fakebroker/internal/logrecord"
	"github.com/ottla-kafka/ottla/fakebroker/internal/security"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/wire/acl"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// mayUseTokens reports whether a client may use the delegation token APIs: it must not be anonymous, nor have logged in
// with a token. The client's broker checks this, and controllers trust the broker.
func (b *Node) mayUseTokens(r *request.Request) bool {
	return b.atController || (!r.ByToken() && r.Principal != security.Anonymous)
}

func handleCreateDelegationToken(b *Node, r *request.Request) {
	req := r.Body.(*message.CreateDelegationTokenRequest)
	owner := r.Principal
	if request.OrEmpty(req.OwnerPrincipalName) != "" && req.OwnerPrincipalType != nil {
		owner = *req.OwnerPrincipalType + ":" + *req.OwnerPrincipalName
	}
	code := errcode.None
	switch {
	case !b.mayUseTokens(r):
		code = errcode.DelegationTokenRequestNotAllowed
	case owner != r.Principal && !r.May(acl.CreateTokens, acl.UserType, owner):
		code = errcode.DelegationTokenAuthorizationFailed
	case slices.ContainsFunc(req.Renewers, func(p message.CreatableRenewers) bool { return p.PrincipalType != "User" }):
		code = errcode.InvalidPrincipalType
	default:
		b.forwardToken(r)
		return
	}
	resp := message.NewCreateDelegationTokenResponse()
	resp.ErrorCode = int16(code)
	resp.IssueTimestampMs = -1
	resp.ExpiryTimestampMs = -1
	resp.MaxTimestampMs = -1
	resp.PrincipalType, resp.PrincipalName, _ = strings.Cut(owner, ":")
	resp.TokenRequesterPrincipalType, resp.TokenRequesterPrincipalName, _ = strings.Cut(r.Principal, ":")
	r.Respond(resp)
}

func handleRenewDelegationToken(b *Node, r *request.Request) {
	if !b.mayUseTokens(r) {
		r.Respond(&message.RenewDelegationTokenResponse{ErrorCode: int16(errcode.DelegationTokenRequestNotAllowed),
			ExpiryTimestampMs: -1})
		return
	}
	b.forwardToken(r)
}

func handleExpireDelegationToken(b *Node, r *request.Request) {
	if !b.mayUseTokens(r) {
		r.Respond(&message.ExpireDelegationTokenResponse{ErrorCode: int16(errcode.DelegationTokenRequestNotAllowed),
			ExpiryTimestampMs: -1})
		return
	}
	b.forwardToken(r)
}

// forwardToken sends a delegation token request to the controller, together with the client's principal.
func (b *Node) forwardToken(r *request.Request) {
	r.Body = &controller.TokenRequest{Request: r.Body, Principal: r.Principal}
	b.forward(r, r.Respond)
}

// handleDescribeDelegationToken lists the tokens that the client owns, requested, may renew or may describe.
func handleDescribeDelegationToken(b *Node, r *request.Request) {
	req, resp := r.Body.(*message.DescribeDelegationTokenRequest), message.NewDescribeDelegationTokenResponse()
	key := b.TokenKey()
	switch {
	case !b.mayUseTokens(r):
		resp.ErrorCode = int16(errcode.DelegationTokenRequestNotAllowed)
	case key == "":
		resp.ErrorCode = int16(errcode.DelegationTokenAuthDisabled)
	default:
		for _, t := range b.Image().Tokens() {
			requested := req.Owners == nil || slices.ContainsFunc(req.Owners, func(o message.DescribeDelegationTokenOwner) bool {
				return tokenInvolves(t, o.PrincipalType+":"+o.PrincipalName)
			})
			if requested && (tokenInvolves(t, r.Principal) || r.May(acl.Describe, acl.DelegationTokenType, t.TokenId) ||
				r.May(acl.DescribeTokens, acl.UserType, t.Owner)) {
				resp.Tokens = append(resp.Tokens, describedToken(t, key))
			}
		}
	}
	r.Respond(resp)
}

// tokenInvolves reports whether a principal is the owner, the requester or a renewer of a token.
func tokenInvolves(t *logrecord.DelegationTokenRecord, principal string) bool {
	return t.Owner == principal || t.Requester == principal || slices.Contains(t.Renewers, principal)
}

func describedToken(t *logrecord.DelegationTokenRecord, key string) message.DescribedDelegationToken {
	d := message.DescribedDelegationToken{IssueTimestamp: t.IssueTimestamp, ExpiryTimestamp: t.ExpirationTimestamp, MaxTimestamp: t.MaxTimestamp,
		TokenId: t.TokenId, Hmac: controller.TokenSecret(key, t.TokenId)}
	d.PrincipalType, d.PrincipalName, _ = strings.Cut(t.Owner, ":")
	d.TokenRequesterPrincipalType, d.TokenRequesterPrincipalName, _ = strings.Cut(t.Requester, ":")
	for _, p := range t.Renewers {
		kind, name, _ := strings.Cut(p, ":")
		d.Renewers = append(d.Renewers, message.DescribedDelegationTokenRenewer{PrincipalType: kind,
			PrincipalName: name})
	}
	return d
}
