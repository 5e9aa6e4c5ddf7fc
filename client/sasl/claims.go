package sasl

import (
	"fmt"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/client/internal/jwt"
)

// claims are what a JWT says about itself.
type claims jwt.Claims

// readClaims gives nothing for a token that is no JWT.
func readClaims(token Secret) claims { return claims(jwt.Read(string(token))) }

// doubts says what a broker may have against a token: that it is too old or too new. It is empty if the times are good.
func (c claims) timeProblem(now time.Time) string {
	switch {
	case !c.Expires.IsZero() && !c.Expires.After(now):
		return fmt.Sprintf("the token expired %s ago", ago(now, c.Expires))
	case c.NotBefore.After(now):
		return fmt.Sprintf("the token is not valid for another %s", ago(c.NotBefore, now))
	case c.Issued.After(now):
		return fmt.Sprintf("the token was issued %s in the future", ago(c.Issued, now))
	}
	return ""
}

// String tells for whom the token is, and who signed it with which key.
func (c claims) String() string {
	var parts []string
	for _, p := range []struct{ name, value string }{{"subject", c.Subject}, {"audience", strings.Join(c.Audience, " ")}, {"issuer", c.Issuer}, {"key id", c.KeyID}} {
		if p.value != "" {
			parts = append(parts, fmt.Sprintf("%s %.100s", p.name, p.value))
		} else if p.name != "key id" {
			parts = append(parts, "no "+p.name)
		}
	}
	return strings.Join(parts, ", ")
}
