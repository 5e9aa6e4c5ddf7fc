package admin

import (
	"context"
	"encoding/base64"
	"errors"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/sasl"
	"github.com/ottla-kafka/ottla/wire/message"
)

// Token is a delegation token (KIP-48). Its holder can authenticate as its owner until it expires, with
// sasl.SCRAM512(sasl.DelegationToken(t.ID, string(t.HMAC))).
type Token struct {
	ID        string
	HMAC      sasl.Secret // the password, in base64
	Owner     string      // such as User:alice
	Requester string      // who has created it; empty before 3.3
	Renewers  []string    // who may renew it, besides the owner
	Issued    time.Time
	Expires   time.Time // unless it is renewed
	Last      time.Time // the latest time to which it can be renewed
}

// NewToken is a delegation token to create. The zero value is one for the client's own principal.
type NewToken struct {
	Owner    string        // such as User:alice; empty for the client's principal. Others need brokers from 3.3 on
	Renewers []string      // principals, such as User:scheduler
	Life     time.Duration // maximum lifetime, with renewals; 0 for the broker's delegation.token.max.lifetime.ms
}

// CreateToken creates a delegation token. The client must authenticate with TLS or SASL, and not with a token. The
// brokers need delegation.token.secret.key.
func (a *Admin) CreateToken(ctx context.Context, t NewToken) (Token, error) {
	req, to := message.NewCreateDelegationTokenRequest(), client.Controller()
	req.MaxLifetimeMs = -1
	if t.Life > 0 {
		req.MaxLifetimeMs = t.Life.Milliseconds()
	}
	for _, r := range t.Renewers {
		kind, name := principal(r)
		req.Renewers = append(req.Renewers, message.CreatableRenewers{PrincipalType: kind, PrincipalName: name})
	}
	if t.Owner != "" {
		kind, name := principal(t.Owner)
		req.OwnerPrincipalType, req.OwnerPrincipalName = &kind, &name
		to = to.Versions(3, 0) // older brokers would ignore the owner
	}
	r, err := request[*message.CreateDelegationTokenResponse](ctx, a, to, req)
	if err != nil {
		return Token{}, err
	}
	made := Token{ID: r.TokenId, HMAC: secret(r.Hmac), Owner: r.PrincipalType + ":" + r.PrincipalName, Renewers: t.Renewers,
		Issued: time.UnixMilli(r.IssueTimestampMs), Expires: time.UnixMilli(r.ExpiryTimestampMs), Last: time.UnixMilli(r.MaxTimestampMs)}
	if r.TokenRequesterPrincipalName != "" {
		made.Requester = r.TokenRequesterPrincipalType + ":" + r.TokenRequesterPrincipalName
	}
	return made, nil
}

// DescribeTokens returns the delegation tokens of these owners, such as User:alice. Without owners it returns all that
// the client may see: its own, those that it may renew, and those of others if it has DESCRIBE_TOKENS.
func (a *Admin) DescribeTokens(ctx context.Context, owners ...string) ([]Token, error) {
	req := message.NewDescribeDelegationTokenRequest()
	req.Owners = nil
	for _, o := range owners {
		kind, name := principal(o)
		req.Owners = append(req.Owners, message.DescribeDelegationTokenOwner{PrincipalType: kind, PrincipalName: name})
	}
	resp, err := request[*message.DescribeDelegationTokenResponse](ctx, a, client.AnyBroker(), req)
	if err != nil {
		return nil, err
	}
	var all []Token
	for _, r := range resp.Tokens {
		t := Token{ID: r.TokenId, HMAC: secret(r.Hmac), Owner: r.PrincipalType + ":" + r.PrincipalName,
			Issued: time.UnixMilli(r.IssueTimestamp), Expires: time.UnixMilli(r.ExpiryTimestamp), Last: time.UnixMilli(r.MaxTimestamp)}
		if r.TokenRequesterPrincipalName != "" {
			t.Requester = r.TokenRequesterPrincipalType + ":" + r.TokenRequesterPrincipalName
		}
		for _, who := range r.Renewers {
			t.Renewers = append(t.Renewers, who.PrincipalType+":"+who.PrincipalName)
		}
		all = append(all, t)
	}
	return all, nil
}

// RenewToken extends a delegation token to life from now, and returns its new expiry. Zero means the broker's
// delegation.token.expiry.time.ms. Only t.HMAC is used.
func (a *Admin) RenewToken(ctx context.Context, t Token, life time.Duration) (expires time.Time, err error) {
	key, err := t.key()
	if err != nil {
		return expires, err
	}
	ms := int64(-1)
	if life > 0 {
		ms = life.Milliseconds()
	}
	r, err := request[*message.RenewDelegationTokenResponse](ctx, a, client.Controller(), &message.RenewDelegationTokenRequest{Hmac: key, RenewPeriodMs: ms})
	if err != nil {
		return expires, err
	}
	return time.UnixMilli(r.ExpiryTimestampMs), nil
}

// ExpireToken expires a delegation token at once. Connections that used it stay open until they must re-authenticate.
// Only t.HMAC is used.
func (a *Admin) ExpireToken(ctx context.Context, t Token) error {
	key, err := t.key()
	if err != nil {
		return err
	}
	_, err = request[*message.ExpireDelegationTokenResponse](ctx, a, client.Controller(),
		&message.ExpireDelegationTokenRequest{Hmac: key, ExpiryTimePeriodMs: -1})
	return err
}

func secret(hmac []byte) sasl.Secret { return sasl.Secret(base64.StdEncoding.EncodeToString(hmac)) }

func (t *Token) key() ([]byte, error) {
	key, err := base64.StdEncoding.DecodeString(string(t.HMAC))
	if err != nil {
		return nil, errors.New("the HMAC of the token is not base64: take it as CreateToken and DescribeTokens return it")
	}
	return key, nil
}

// principal splits TYPE:NAME. The type defaults to User.
func principal(text string) (kind, name string) {
	if kind, name, ok := strings.Cut(text, ":"); ok {
		return kind, name
	}
	return "User", text
}
