package sasl

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// Token is an OAuth 2 access token, as a source returns it to Bearer.
type Token struct {
	Value Secret
	// Expires may be zero for a JWT: the client reads the time from the token. Any other token without an expiry is
	// used for one login only.
	Expires time.Time
	// Extensions are sent with the token (KIP-342). Confluent Cloud needs logicalCluster and identityPoolId.
	Extensions map[string]string

	cheap bool // fetching costs nothing, so every login calls the source
}

// validate reports a token that must not be sent.
func (t Token) validate(now time.Time) error {
	if t.Value == "" {
		return errors.New("the token source returned an empty token")
	}
	if strings.ContainsFunc(string(t.Value), func(r rune) bool { return r <= ' ' || r > '~' }) {
		return errors.New("the token source returned a token with a blank, a line end or another character that tokens do not have")
	}
	if !t.Expires.IsZero() && !t.Expires.After(now) {
		return fmt.Errorf("the token source returned a token that expired %s ago; if it is new, check this machine's clock", ago(now, t.Expires))
	}
	for name, value := range t.Extensions {
		if name == "" || name == "auth" || strings.ContainsFunc(name, func(r rune) bool { return (r|0x20) < 'a' || (r|0x20) > 'z' }) {
			return fmt.Errorf("the name of the token's extension %q must be letters, and not auth", name)
		}
		if value == "" || strings.ContainsFunc(value, func(r rune) bool { return (r < ' ' || r > '~') && !strings.ContainsRune("\t\r\n", r) }) {
			return fmt.Errorf("the value of the token's extension %s must be printable ASCII", name)
		}
	}
	return nil
}

// message returns the client's first message (RFC 7628).
func (t Token) message() []byte {
	var b strings.Builder
	b.WriteString("n,,\x01auth=Bearer " + string(t.Value))
	for _, name := range slices.Sorted(maps.Keys(t.Extensions)) {
		b.WriteString("\x01" + name + "=" + t.Extensions[name])
	}
	b.WriteString("\x01\x01")
	return []byte(b.String())
}

// refusal turns the broker's error message (RFC 7628), such as {"status":"invalid_token"}, into a reason and a hint.
func (t Token) refusal(response string, now time.Time) (reason, hint string) {
	var said struct{ Status, Scope string }
	if json.Unmarshal([]byte(response), &said) != nil || said.Status == "" {
		said.Status = response
	}
	text := "the broker refused the token"
	if said.Status != "" {
		text += ": " + said.Status
	}
	if said.Scope != "" {
		text += "; it needs the scope " + said.Scope
	}
	hint = "check the audience, issuer and scope of the token; the broker's log says more"
	if c := readClaims(t.Value); c.timeProblem(now) != "" {
		text += "; " + c.timeProblem(now)
		hint = "the token source must return a new token; if this one is new, check the clocks"
	} else if !c.Expires.IsZero() {
		text += "; the token has " + c.String()
		hint = "compare that with what the broker expects (sasl.oauthbearer.expected.audience and expected.issuer, and its keys); the broker's log says more"
	}
	if t.Value != "" {
		text = strings.ReplaceAll(text, string(t.Value), redacted)
	}
	return strings.Join(strings.Fields(text), " "), hint // one line, even if the broker's text has several
}

func ago(now, then time.Time) time.Duration { return now.Sub(then).Round(time.Second) }
