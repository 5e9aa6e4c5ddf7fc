package oidc

import (
	"context"

	"github.com/ottla-kafka/ottla/client/internal/logins"
	"github.com/ottla-kafka/ottla/client/sasl"
)

func init() { logins.Tokens = fromProperties }

// fromProperties makes a token source from the sasl.oauthbearer.* and sasl.login.* keys.
func fromProperties(o logins.OAuth) (func(context.Context) (sasl.Token, error), error) {
	c := Config{Endpoint: o.URL, ClientID: o.ClientID, ClientSecret: o.Secret,
		Scope: o.Scope, EncodeHeader: o.EncodeHeader, Extensions: o.Extensions, TLS: o.TLS,
		ConnectTimeout: o.ConnectTimeout, ReadTimeout: o.ReadTimeout, RetryBackoff: o.RetryBackoff, RetryBackoffMax: o.RetryBackoffMax}
	if o.Exchange || o.AssertionFile+o.KeyFile != "" {
		c.Assertion = &Assertion{File: o.AssertionFile, KeyFile: o.KeyFile,
			KeyPassword: o.Passphrase, Algorithm: o.Algorithm, Issuer: o.Issuer, Subject: o.Subject,
			Audience: o.Audience, Life: o.AssertionLife, Early: o.AssertionEarly, TemplateFile: o.Template}
	}
	p := &provider{Config: c, exchange: o.Exchange, omitID: !o.AssertionID}
	return p.token, p.validate()
}
