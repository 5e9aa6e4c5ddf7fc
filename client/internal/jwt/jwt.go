// Package jwt reads the claims of a token, for the packages sasl and oidc.
package jwt

import (
	"encoding/base64"
	"encoding/json"
	"strings"
	"time"
)

// Claims are the fields of a JWT. The signature is not verified, because the client only inspects tokens that it sends
// itself.
type Claims struct {
	Subject, Issuer, KeyID     string
	Audience                   []string
	Issued, NotBefore, Expires time.Time
}

// Read returns the claims of a token, or the zero value if it is not a JWT.
func Read(token string) (c Claims) {
	parts := strings.Split(token, ".")
	if len(parts) != 3 {
		return c
	}
	var head struct{ Kid string }
	var body struct {
		Sub, Iss      string
		Aud           json.RawMessage
		Iat, Nbf, Exp float64
	}
	for i, to := range []any{&head, &body} {
		text, err := base64.RawURLEncoding.DecodeString(strings.TrimRight(parts[i], "="))
		if err != nil || json.Unmarshal(text, to) != nil {
			return Claims{}
		}
	}
	c = Claims{Subject: body.Sub, Issuer: body.Iss, KeyID: head.Kid, Issued: claimedTime(body.Iat),
		NotBefore: claimedTime(body.Nbf), Expires: claimedTime(body.Exp)}
	if json.Unmarshal(body.Aud, &c.Audience) != nil {
		var one string
		if json.Unmarshal(body.Aud, &one) == nil && one != "" {
			c.Audience = []string{one}
		}
	}
	return c
}

func claimedTime(seconds float64) time.Time {
	if seconds <= 0 || seconds > 1<<40 {
		return time.Time{}
	}
	return time.UnixMilli(int64(seconds * 1000))
}
