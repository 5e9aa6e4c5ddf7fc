package client

import (
	"errors"
	"os"
	"strings"

	"github.com/ottla-kafka/ottla/client/internal/property"
)

// librdkafkaKeys are the security settings of librdkafka that are more than another name for a key of Java. Files for
// kcat and for Confluent's clients in Go, Python and .NET have them.
func librdkafkaKeys() property.Table[Config] {
	loginOption := func(key, option string) property.Property[Config] {
		return property.Property[Config]{Key: key, Apply: func(c *Config, value string) error {
			c.java.setLooseOption(option, value)
			return nil
		}}
	}
	const ownTLS = "is not supported, and ignoring it would weaken TLS; remove it, or pass a *tls.Config to client.TLS"
	const unsecured = "is not supported; use sasl.jaas.config with unsecuredLoginStringClaim_sub, " +
		"or sasl.UnsecuredToken"
	return property.Table[Config]{
		loginOption("sasl.username", "username"),
		loginOption("sasl.password", "password"),
		loginOption("sasl.kerberos.principal", "principal"),
		loginOption("sasl.kerberos.keytab", "keyTab"),
		{Key: "sasl.oauthbearer.extensions", Apply: applyExtensions},
		{Key: "ssl.ca.location", Apply: applyCALocation},
		{Key: "ssl.certificate.location", Field: func(c *Config) any { return &c.SSL.CertificateLocation }},
		{Key: "ssl.key.location", Field: func(c *Config) any { return &c.SSL.KeyLocation }},
		refuse("sasl.oauthbearer.method", "default", "must be oidc or default", "oidc"),
		refuse("sasl.oauthbearer.config", "", unsecured),
		refuse("enable.sasl.oauthbearer.unsecure.jwt", "false", unsecured),
		refuse("enable.ssl.certificate.verification", "true", "the check cannot be turned off; name the authority in "+
			"ssl.ca.location, and skip only the host name with ssl.endpoint.identification.algorithm=none"),
		refuse("ssl.crl.location", "", ownTLS),
		refuse("ssl.curves.list", "", ownTLS),
		refuse("ssl.sigalgs.list", "", ownTLS),
	}
}

func applyCALocation(c *Config, value string) error {
	if value == "probe" { // librdkafka's word for the system's authorities
		return nil
	}
	if info, err := os.Stat(value); err == nil && info.IsDir() {
		return errors.New("is a directory; name one file with all certificates, " +
			"or leave the key out for the system's authorities")
	}
	c.SSL.TruststoreLocation = value
	return nil
}

func applyExtensions(c *Config, value string) error {
	extensions := map[string]string{}
	for pair := range strings.SplitSeq(value, ",") {
		if name, value, ok := strings.Cut(pair, "="); ok {
			extensions[strings.TrimSpace(name)] = strings.TrimSpace(value)
		} else if strings.TrimSpace(pair) != "" {
			return errors.New("must be NAME=VALUE,NAME=VALUE")
		}
	}
	c.java.settings().Extensions = extensions
	return nil
}
