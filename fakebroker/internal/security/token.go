package security

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"
)

// TokenRules say which tokens a listener takes: the sasl.oauthbearer.* configs.
type TokenRules struct {
	SubjectClaim string
	ScopeClaim   string
	Skew         time.Duration // how far the clocks may differ
	Issuer       string        // empty: any
	Audiences    []string      // empty: any
	Scope        []string      // a token must have all of these scopes
	// Keys finds the keys that may have signed a token; nil: tokens have no signature, which is for tests.
	Keys func(keyID string, now time.Time) []Key
}

// Claims are the fields of a valid token that the broker uses.
type Claims struct {
	Subject string
	Ends    time.Time
}

// missingScope is the error for a token that lacks a scope. It lists all required scopes.
type missingScope []string

func (m missingScope) Error() string {
	return "the token has not all of the scopes " + strings.Join(m, ", ")
}

// token is a JSON web token in its parts.
type token struct {
	header struct {
		Algorithm string `json:"alg"`
		KeyID     string `json:"kid"`
	}
	claims    map[string]any
	signed    string // the header and the claims, which the signature covers
	signature []byte
}

func parseToken(text string) (*token, error) {
	parts := strings.Split(text, ".")
	if len(parts) != 3 {
		return nil, fmt.Errorf("the token has %d parts, not 3", len(parts))
	}
	t := &token{signed: text[:len(text)-len(parts[2])-1]}
	for i, to := range []any{&t.header, &t.claims} {
		b, err := base64.RawURLEncoding.DecodeString(parts[i])
		if err == nil {
			err = json.Unmarshal(b, to)
		}
		if err != nil {
			return nil, fmt.Errorf("part %d of the token cannot be read: %w", i+1, err)
		}
	}
	var err error
	t.signature, err = base64.RawURLEncoding.DecodeString(parts[2])
	return t, err
}

// Check reads a token and returns its claims if it is valid at now.
func (r *TokenRules) Check(text string, now time.Time) (*Claims, error) {
	t, err := parseToken(text)
	if err != nil {
		return nil, err
	}
	if err := r.verify(t, now); err != nil {
		return nil, err
	}
	ends, hasEnd, err := t.time("exp")
	if err != nil || !hasEnd {
		return nil, cmp.Or(err, errors.New("the token has no exp"))
	}
	if !now.Before(ends) { // no skew here: the session ends with the token, so its first request would close the connection
		return nil, fmt.Errorf("the token ended %s ago", now.Sub(ends).Round(time.Second))
	}
	if err := r.checkStart(t, now, ends); err != nil {
		return nil, err
	}
	subject, _ := t.claims[r.SubjectClaim].(string)
	subject = strings.TrimSpace(subject)
	if subject == "" {
		return nil, fmt.Errorf("the token has no %s", r.SubjectClaim)
	}
	if r.Issuer != "" && t.claims["iss"] != r.Issuer {
		return nil, fmt.Errorf("the token is of the issuer %.200s, not %s", fmt.Sprint(t.claims["iss"]), r.Issuer)
	}
	if len(r.Audiences) > 0 && !slices.ContainsFunc(words(t.claims["aud"], false), func(a string) bool { return slices.Contains(r.Audiences, a) }) {
		return nil, fmt.Errorf("the token is for %.200s, not for %s", fmt.Sprint(t.claims["aud"]), strings.Join(r.Audiences, " or "))
	}
	scope := words(t.claims[r.ScopeClaim], true)
	for _, want := range r.Scope {
		if !slices.Contains(scope, want) {
			return nil, missingScope(r.Scope)
		}
	}
	return &Claims{Subject: subject, Ends: ends}, nil
}

// checkStart checks the claims iat and nbf. As in Apache Kafka, the rules differ for signed and unsigned tokens.
func (r *TokenRules) checkStart(t *token, now, ends time.Time) error {
	issued, hasIssued, err := t.time("iat")
	if err != nil {
		return err
	}
	if r.Keys == nil { // an unsigned token may lack iat, and its nbf is ignored
		switch {
		case hasIssued && issued.After(now.Add(r.Skew)):
			return errors.New("the token was issued in the future")
		case hasIssued && !issued.Before(ends):
			return errors.New("the token ends before it was issued")
		}
		return nil
	}
	begins, hasBegin, err := t.time("nbf")
	switch {
	case err != nil:
		return err
	case !hasIssued:
		return errors.New("the token has no iat")
	case hasBegin && begins.After(now.Add(r.Skew)):
		return fmt.Errorf("the token is not valid for another %s", begins.Sub(now).Round(time.Second))
	}
	return nil
}

// verify checks the signature, or that there is none.
func (r *TokenRules) verify(t *token, now time.Time) error {
	if r.Keys == nil {
		if t.header.Algorithm != "none" || len(t.signature) > 0 {
			return fmt.Errorf("the token is signed (%.20s), and this listener has no keys to check it: "+
				"set sasl.oauthbearer.jwks.endpoint.url", t.header.Algorithm)
		}
		return nil
	}
	keys := r.Keys(t.header.KeyID, now)
	for _, k := range keys {
		if k.verifies(t.header.Algorithm, []byte(t.signed), t.signature) {
			return nil
		}
	}
	return fmt.Errorf("none of %d keys has signed the token (algorithm %.20q, key id %.80q)", len(keys), t.header.Algorithm, t.header.KeyID)
}

// time reads a claim that is seconds since 1970.
func (t *token) time(claim string) (at time.Time, ok bool, err error) {
	v, ok := t.claims[claim]
	if !ok {
		return time.Time{}, false, nil
	}
	seconds, ok := v.(float64)
	if !ok || math.Abs(seconds) > 1e12 {
		return time.Time{}, false, fmt.Errorf("the token's %s is no time", claim)
	}
	return time.UnixMilli(int64(math.Round(seconds * 1000))), true, nil
}

// words returns the strings of a claim that is a string or a list. With split, a string is split at blanks.
func words(claim any, split bool) (all []string) {
	switch v := claim.(type) {
	case string:
		if split {
			return strings.Fields(v)
		}
		return []string{v}
	case []any:
		for _, e := range v {
			if s, ok := e.(string); ok {
				all = append(all, s)
			}
		}
	}
	return all
}
