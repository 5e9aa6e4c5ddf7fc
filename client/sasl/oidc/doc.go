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
// [ClientCredentials] logs in with the secret in its [Config]. An [Assertion] can replace the secret. It is a token
// that the program signs with a private key. [JWTBearer] exchanges such a token for one of the provider.
//
// This package imports net/http, which package client does not. If the configuration comes from Java's properties,
// import it for its side effect:
//
//	import _ "github.com/ottla-kafka/ottla/client/sasl/oidc"
package oidc
