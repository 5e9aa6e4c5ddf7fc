// Package logins connects package client with the logins that it does not import, because they bring net/http or Kerberos. Those
// packages set the functions here when a program imports them. The structs are the settings of Java's keys.
package logins

import (
	"context"
	"crypto/tls"
	"time"

	"github.com/ottla-kafka/ottla/client/sasl"
)

// OAuth has the settings of OAUTHBEARER for an identity provider.
type OAuth struct {
	URL                           string // sasl.oauthbearer.token.endpoint.url
	Exchange                      bool   // the retriever is JwtBearerJwtRetriever
	ClientID, Scope               string
	Secret                        sasl.Secret
	EncodeHeader                  bool
	ConnectTimeout, ReadTimeout   time.Duration
	RetryBackoff, RetryBackoffMax time.Duration
	AssertionFile, KeyFile        string
	Passphrase                    sasl.Secret
	Algorithm, Template           string
	Issuer, Subject, Audience     string
	AssertionLife, AssertionEarly time.Duration
	AssertionID                   bool
	Extensions                    map[string]string
	TLS                           *tls.Config
	Refresh                       sasl.Refresh
}

// DefaultOAuth has Kafka's defaults.
func DefaultOAuth() OAuth {
	return OAuth{RetryBackoff: 100 * time.Millisecond, RetryBackoffMax: 10 * time.Second, AssertionLife: 5 * time.Minute, AssertionEarly: time.Minute,
		Refresh: sasl.DefaultRefresh()}
}

// Kerberos has the settings of GSSAPI.
type Kerberos struct {
	Service   string // sasl.kerberos.service.name
	Principal string
	KeyTab    string
	Cache     string // ticket cache; "" with UseCache for the default one
	UseCache  bool
	Krb5Conf  string // "" for the default one
}

// Tokens makes a source of tokens; nil without package client/sasl/oidc.
var Tokens func(OAuth) (func(context.Context) (sasl.Token, error), error)

// GSSAPI makes the mechanism; nil without package client/sasl/gssapi.
var GSSAPI func(Kerberos) (sasl.Mechanism, error)
