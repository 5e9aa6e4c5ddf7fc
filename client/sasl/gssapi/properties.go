package gssapi

import (
	"cmp"

	"github.com/ottla-kafka/ottla/client/internal/logins"
	"github.com/ottla-kafka/ottla/client/sasl"
)

func init() { logins.GSSAPI = fromProperties }

// fromProperties makes the mechanism from the options of Java's Krb5LoginModule.
func fromProperties(k logins.Kerberos) (sasl.Mechanism, error) {
	c := Config{Service: k.Service, Principal: k.Principal, KeyTab: k.KeyTab, Krb5Conf: k.Krb5Conf}
	if k.KeyTab == "" && k.UseCache {
		c.Cache = cmp.Or(k.Cache, defaultCache())
	}
	return New(c)
}
