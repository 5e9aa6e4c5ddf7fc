// Package oidc gets tokens from an identity provider (OAuth 2, OpenID Connect) for sasl.Bearer:
//
//	source := oidc.ClientCredentials(oidc.Config{
//		Endpoint:     "https://login.example.com/token",
//		ClientID:     "billing",
//		ClientSecret: sasl.Secret(os.Getenv("CLIENT_SECRET")),
//		Scope:        "kafka",
//	})
//	cl, err := client.New(client.Seeds("broker.example.com:9093"), client.TLS(nil), client.SASL(sasl.Bearer(source)))
//
// An Assertion takes the place of the secret: a token that the program signs with a private key. JWTBearer exchanges such a token for
// one of the provider.
//
// The program gets net/http with this package; package client does without. Import it for its effect alone if the configuration comes
// from Java's properties:
//
//	import _ "github.com/ottla-kafka/ottla/client/sasl/oidc"
//
// For maintainers: oidc.go has the configuration, request.go asks the provider, retry_after.go pauses, assertion.go signs,
// properties.go has Java's keys.
package oidc
