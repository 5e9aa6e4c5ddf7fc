package sasl

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"maps"
	"time"

	"github.com/ottla-kafka/ottla/wire/text"
)

// TokenFile reads the token for Bearer from a file, as Kubernetes writes it for a service account. A new token in the file is used
// from the next login on.
func TokenFile(name string) func(context.Context) (Token, error) {
	return func(context.Context) (Token, error) {
		value, err := text.ReadValue(name)
		return Token{Value: Secret(value), cheap: true}, err
	}
}

// FixedToken returns the same token each time, for a program that lives no longer than its token.
func FixedToken(value string) func(context.Context) (Token, error) {
	return func(context.Context) (Token, error) { return Token{Value: Secret(value)}, nil }
}

// UnsecuredToken makes tokens without a signature, for tests only: with them a client can claim any name. Apache Kafka
// accepts them if it has no settings for tokens. The claims need "sub", the name of the user. life is how long each
// token lasts.
func UnsecuredToken(claims map[string]any, life time.Duration) func(context.Context) (Token, error) {
	return func(context.Context) (Token, error) {
		now := time.Now()
		all := map[string]any{"iat": now.Unix(), "exp": now.Add(life).Unix()}
		maps.Copy(all, claims)
		body, err := json.Marshal(all)
		return Token{Value: Secret(base64.RawURLEncoding.EncodeToString([]byte(`{"alg":"none"}`)) + "." +
			base64.RawURLEncoding.EncodeToString(body) + ".")}, err
	}
}
