package sasl

import (
	"fmt"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/client/internal/jwt"
)

// claims are the fields of a JWT. They are not verified, and serve only errors and the time of a refresh.
type claims jwt.Claims

// readClaims returns empty claims for a token that is not a JWT.
func readClaims(token Secret) claims { return claims(jwt.Read(string(token))) }

// timeProblem describes a token that has expired or is not valid yet. It is empty if the token is valid now.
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

// String lists the subject, audience, issuer and key id of the token.
func (c claims) String() string {
	var parts []string
	for _, p := range []struct{ name, value string }{
		{"subject", c.Subject}, {"audience", strings.Join(c.Audience, " ")}, {"issuer", c.Issuer}, {"key id", c.KeyID},
	} {
		if p.value != "" {
			parts = append(parts, fmt.Sprintf("%s %.100s", p.name, p.value))
		} else if p.name != "key id" {
			parts = append(parts, "no "+p.name)
		}
	}
	return strings.Join(parts, ", ")
}
