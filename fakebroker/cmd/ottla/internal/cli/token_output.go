package cli

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/client/sasl"
	"github.com/ottla-kafka/ottla/fakebroker/internal/lazy"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/when"
	"github.com/ottla-kafka/ottla/wire/text"
)

var (
	// tokenCharacters matches a bearer token (RFC 6750, 2.1).
	tokenCharacters = lazy.Regexp(`[\w.~+/=-]+`)
	// pythonPair matches the output of AWS's signer for Python: the token, and its expiry. That expiry is wrong outside
	// of UTC, so the token's own is used.
	pythonPair = lazy.Regexp(`^\('([^']+)', \d+\)$`)
)

// parseToken reads the output of a token command. Its errors never repeat the output, which may be a secret.
func parseToken(output []byte, now time.Time) (t sasl.Token, err error) {
	decoded, err := text.Decode(output)
	if err != nil {
		return sasl.Token{}, fmt.Errorf("has printed %d bytes that are no token: %w", len(output), err)
	}
	value := strings.TrimSpace(string(decoded))
	if m := pythonPair().FindStringSubmatch(value); m != nil {
		value = m[1]
	} else if strings.HasPrefix(value, "{") {
		value, t.Expires = tokenInJSON(value, now)
	} else if unquoted, err := strconv.Unquote(value); err == nil { // as from az --query accessToken
		value = unquoted
	}
	if t.Expires.IsZero() {
		t.Expires = signedURLExpiry(value)
	}

	switch {
	case len(bytes.TrimSpace(output)) == 0:
		return sasl.Token{}, errors.New("has printed nothing: expected a token on stdout")
	case value == "" || tokenCharacters().FindString(value) != value:
		return sasl.Token{}, fmt.Errorf("has printed %d bytes that are no token: "+
			"expected the token alone, or JSON with access_token", len(output))
	case !t.Expires.IsZero() && !t.Expires.After(now):
		return sasl.Token{}, fmt.Errorf("has printed a token that expired %v ago: if it is new, check this machine's clock",
			now.Sub(t.Expires).Round(time.Second))
	}
	t.Value = sasl.Secret(value)
	return t, nil
}

// tokenInJSON reads the response of a token endpoint (RFC 6749, 5.1), or the output of Azure's command.
func tokenInJSON(output string, now time.Time) (token string, expires time.Time) {
	var fields struct {
		OAuth   string      `json:"access_token"`
		Azure   string      `json:"accessToken"`
		Token   string      `json:"token"`
		Seconds json.Number `json:"expires_in"`
		At      json.Number `json:"expires_on"`
	}
	if json.Unmarshal([]byte(output), &fields) != nil {
		return "", expires
	}
	if at, err := when.Time(fields.At.String(), now); err == nil {
		expires = at
	} else if life, err := when.Duration(fields.Seconds.String() + "s"); err == nil {
		expires = now.Add(life)
	}
	return cmp.Or(fields.OAuth, fields.Azure, fields.Token), expires
}

// signedURLExpiry returns when a token of Amazon MSK expires, which is a signed URL in base64. For other tokens it
// returns the zero time.
func signedURLExpiry(token string) time.Time {
	address, _ := base64.RawURLEncoding.DecodeString(strings.TrimRight(token, "="))
	_, query, _ := strings.Cut(string(address), "?")
	fields, _ := url.ParseQuery(query)
	signed, noDate := time.Parse("20060102T150405Z", fields.Get("X-Amz-Date"))
	life, noLife := time.ParseDuration(fields.Get("X-Amz-Expires") + "s")
	if noDate != nil || noLife != nil {
		return time.Time{}
	}
	return signed.Add(life)
}
