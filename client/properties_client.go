package client

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/ottla-kafka/ottla/client/internal/property"
)

// Properties takes the keys of Kafka's Java clients, such as "bootstrap.servers". It also takes librdkafka's keys for
// authentication and TLS, such as "sasl.username". [ReadProperties] reads them from a file. This option skips the keys
// for producers, consumers and the schema registry (package serde). You can therefore pass the same map to the
// Properties option of each package.
//
// Keys that belong to other software are ignored with a warning. New rejects invalid values, unknown security settings,
// and keys that look mistyped. KEYS.md in this package's directory lists Java's keys, and docs/properties.md lists the
// other accepted keys.
func Properties(properties map[string]string) Option {
	return func(c *Config) {
		for _, p := range allKeys.Apply(c, properties) {
			c.problems = append(c.problems, (*FieldError)(&p))
		}
		c.warnings = append(c.warnings, property.Ignored(properties)...)
		c.java.finish(c)
	}
}

var allKeys = slices.Concat(keys, librdkafkaKeys(), jvmKeys())

// keys are the keys that producers, consumers and administrators have in common.
var keys = slices.Concat(networkKeys(), tlsKeys(), saslKeys(), javaOnlyKeys())

func networkKeys() property.Table[Config] {
	bufferNote := "-1: the system sizes the buffer as the connection needs"
	return property.Table[Config]{
		{Key: "bootstrap.servers", Default: "(required)", Doc: "addresses of the first brokers to connect to", Option: "Seeds", Apply: applySeeds},
		{Key: "client.id", Default: "", Doc: "name of this client in the broker's logs, metrics and quotas",
			Differs: "ottla: the broker's log then says whose connection it is",
			Field:   func(c *Config) any { return &c.ClientID }},
		{Key: "client.rack", Default: "", Doc: "rack or zone where this client runs", Field: func(c *Config) any { return &c.Rack }},
		{Key: "client.dns.lookup", Default: "use_all_dns_ips", Doc: "how names become addresses", Option: "Config.DNSLookup", Apply: applyDNS},
		{Key: "bootstrap.resolve.timeout.ms", Default: "0", Doc: "how long to retry when no seed's name can be resolved",
			Field: func(c *Config) any { return &c.BootstrapResolveTimeout }},
		{Key: "request.timeout.ms", Default: "30000", Doc: "limit of one attempt", Field: func(c *Config) any { return &c.RequestTimeout }},
		{Key: "default.api.timeout.ms", Default: "60000", Doc: "limit of one request with all its attempts",
			Field: func(c *Config) any { return &c.APITimeout }},
		{Key: "socket.connection.setup.timeout.ms", Default: "10000", Doc: "limit of connecting, with TLS and login",
			Field: func(c *Config) any { return &c.SetupTimeout }},
		{Key: "socket.connection.setup.timeout.max.ms", Default: "30000",
			Doc: "the most that this limit grows to after failures", Field: func(c *Config) any { return &c.SetupTimeoutMax }},
		{Key: "reconnect.backoff.ms", Default: "50", Doc: "first wait before connecting again", Field: func(c *Config) any { return &c.ReconnectBackoff }},
		{Key: "reconnect.backoff.max.ms", Default: "1000", Doc: "the most that this wait grows to",
			Field: func(c *Config) any { return &c.ReconnectBackoffMax }},
		{Key: "retry.backoff.ms", Default: "100", Doc: "first wait before a retry", Field: func(c *Config) any { return &c.RetryBackoff }},
		{Key: "retry.backoff.max.ms", Default: "1000", Doc: "the most that this wait grows to", Field: func(c *Config) any { return &c.RetryBackoffMax }},
		{Key: "connections.max.idle.ms", Default: "540000", Doc: "a connection without traffic is closed after this time",
			Field: func(c *Config) any { return &c.MaxIdle }},
		{Key: "metadata.max.age.ms", Default: "300000", Doc: "metadata is fetched again after this time",
			Field: func(c *Config) any { return &c.MetadataMaxAge }},
		{Key: "metadata.recovery.strategy", Default: "rebootstrap",
			Doc:    "what to do when no known broker responds: rebootstrap (connect to the seeds again) or none",
			Option: "Config.Rebootstrap", Apply: applyRecovery},
		{Key: "metadata.recovery.rebootstrap.trigger.ms", Default: "300000",
			Doc:   "how long metadata requests may fail before the client connects to the seeds again",
			Field: func(c *Config) any { return &c.RebootstrapTrigger }},
		{Key: "metadata.cluster.check.enable", Default: "true", Doc: "refuse brokers of another cluster",
			Field: func(c *Config) any { return &c.CheckCluster }},
		{Key: "allow.auto.create.topics", Default: "true",
			Doc:   "a request for a topic may create it, if the broker allows that too",
			Field: func(c *Config) any { return &c.AutoCreateTopics }},
		{Key: "enable.metrics.push", Default: "true", Doc: "push the metrics to the cluster that it requests",
			Field: func(c *Config) any { return &c.PushMetrics }},
		{Key: "send.buffer.bytes", Default: "131072", Doc: "size of the socket's send buffer", Differs: bufferNote,
			Field: func(c *Config) any { return &c.SendBuffer }},
		{Key: "receive.buffer.bytes", Default: "65536", Doc: "size of the socket's receive buffer", Differs: bufferNote,
			Field: func(c *Config) any { return &c.ReceiveBuffer }},
	}
}

func applySeeds(c *Config, value string) error {
	c.setSeeds(splitSeeds(value))
	return nil
}

// listenerPrefix matches the name in front of an address that was copied from a broker's listeners.
var listenerPrefix = regexp.MustCompile(`^([A-Z][A-Z0-9_-]*|(?i:plaintext|ssl|sasl_plaintext|sasl_ssl))://`)

func splitSeeds(list string) []string {
	return strings.FieldsFunc(list, func(r rune) bool { return r == ',' || unicode.IsSpace(r) })
}

// setSeeds drops the names of listeners, as Java does. Such a name does not choose the protocol.
func (c *Config) setSeeds(addrs []string) {
	c.Seeds, c.seedSecurity = nil, ""
	for _, addr := range addrs {
		if m := listenerPrefix.FindStringSubmatch(addr); m != nil {
			addr, c.seedSecurity = addr[len(m[0]):], Security(strings.ToUpper(m[1]))
		}
		c.Seeds = append(c.Seeds, addr)
	}
}

// lintUnusedSecurity reports protection that the settings mention and the connections do not get.
func (c *Config) lintUnusedSecurity() (out []string) {
	s := c.seedSecurity
	lacksTLS := s.UsesTLS() && !c.Security.UsesTLS()
	lacksSASL := s.UsesSASL() && !c.Security.UsesSASL()
	if lacksTLS || lacksSASL {
		out = append(out,
			fmt.Sprintf("bootstrap.servers begins with %s://, but security.protocol is %s, and only that counts: "+
				"set security.protocol=%[1]s", s, c.Security))
	}
	if !c.Security.UsesTLS() && (c.SSL.hasTruststore() || c.SSL.hasKeystore()) {
		out = append(out, fmt.Sprintf("certificates are set, but security.protocol=%s does not encrypt: "+
			"use SSL or SASL_SSL", c.Security))
	}
	return out
}

func applyDNS(c *Config, value string) error {
	switch d := DNSLookup(value); d {
	case UseAllIPs, ResolveCanonical:
		c.DNSLookup = d
		return nil
	}
	if value == "default" {
		return fmt.Errorf("was removed in Kafka 3.0; use %s", UseAllIPs)
	}
	return fmt.Errorf("must be %s or %s", UseAllIPs, ResolveCanonical)
}

func applyRecovery(c *Config, value string) error {
	switch strings.ToLower(value) {
	case "rebootstrap":
		c.Rebootstrap = true
	case "none":
		c.Rebootstrap = false
	default:
		return fmt.Errorf("must be rebootstrap or none")
	}
	return nil
}

func tlsKeys() property.Table[Config] {
	typeNote := "whatever the file is: its first bytes show the type"
	return property.Table[Config]{
		{Key: "security.protocol", Default: "PLAINTEXT", Doc: "encryption and login: PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL",
			Option: "Config.Security", Apply: func(c *Config, value string) error {
				c.Security = Security(strings.ToUpper(value))
				return nil
			}},
		{Key: "ssl.truststore.type", Default: "JKS", Doc: "PEM, PKCS12 or JKS", Differs: typeNote, Field: func(c *Config) any { return &c.SSL.TruststoreType }},
		{Key: "ssl.truststore.location", Default: "(null)", Doc: "file with the certificates of authorities",
			Field: func(c *Config) any { return &c.SSL.TruststoreLocation }},
		{Key: "ssl.truststore.password", Default: "(null)", Doc: "password of that file; PEM has none",
			Field: func(c *Config) any { return &c.SSL.TruststorePassword }},
		{Key: "ssl.truststore.certificates", Default: "(null)", Doc: "CA certificates as text",
			Field: func(c *Config) any { return &c.SSL.TruststoreCertificates }},
		{Key: "ssl.keystore.type", Default: "JKS", Doc: "PEM, PKCS12 or JKS", Differs: typeNote, Field: func(c *Config) any { return &c.SSL.KeystoreType }},
		{Key: "ssl.keystore.location", Default: "(null)", Doc: "file with the client's key and certificate chain",
			Field: func(c *Config) any { return &c.SSL.KeystoreLocation }},
		{Key: "ssl.keystore.password", Default: "(null)", Doc: "password of that file; PEM has none",
			Field: func(c *Config) any { return &c.SSL.KeystorePassword }},
		{Key: "ssl.key.password", Default: "(null)", Doc: "password of the private key, if it has one of its own",
			Field: func(c *Config) any { return &c.SSL.KeyPassword }},
		{Key: "ssl.keystore.certificate.chain", Default: "(null)", Doc: "the client's certificate chain as text",
			Field: func(c *Config) any { return &c.SSL.KeystoreChain }},
		{Key: "ssl.keystore.key", Default: "(null)", Doc: "the client's private key as text", Field: func(c *Config) any { return &c.SSL.KeystoreKey }},
		{Key: "ssl.enabled.protocols", Default: "TLSv1.2,TLSv1.3", Doc: "versions of TLS; older ones are left out",
			Field: func(c *Config) any { return &c.SSL.Protocols }},
		{Key: "ssl.cipher.suites", Default: "", Doc: "cipher suites of TLS 1.2; empty means Go's choice",
			Field: func(c *Config) any { return &c.SSL.CipherSuites }},
		{Key: "ssl.endpoint.identification.algorithm", Default: "https",
			Doc:    "https checks the broker's host name, an empty value or none does not",
			Option: "Config.SSL.SkipHostCheck", Apply: func(c *Config, value string) error {
				switch strings.ToLower(value) {
				case "https":
					c.SSL.SkipHostCheck = false
				case "", "none":
					c.SSL.SkipHostCheck = true
				default:
					return fmt.Errorf("must be https, none or empty")
				}
				return nil
			}},
		{Key: "ssl.protocol", Default: "TLSv1.3", Doc: "named for the Java engine; ssl.enabled.protocols decides here",
			Accept: []string{"TLSv1.2", "TLS", "SSL"},
			Refuse: "choose the versions with ssl.enabled.protocols (TLSv1.2, TLSv1.3)"},
		refuse("ssl.provider", "(null)", "is about the Java security provider; here it is Go's crypto/tls"),
		refuse("ssl.keymanager.algorithm", "SunX509", "is about Java's key manager", "PKIX"),
		refuse("ssl.trustmanager.algorithm", "PKIX", "is about Java's trust manager", "SunX509"),
		refuse("ssl.secure.random.implementation", "(null)", "is about Java's random; here it is crypto/rand"),
		refuse("ssl.engine.factory.class", "(null)", "names a Java class; pass a *tls.Config to client.TLS instead"),
	}
}

func refuse(key, def, reason string, accept ...string) property.Property[Config] {
	return property.Property[Config]{Key: key, Default: def, Refuse: reason, Accept: accept}
}

// ignore is for a key whose value cannot matter here. Any value but the default gets a warning.
func ignore(key, def, reason string) property.Property[Config] {
	return property.Property[Config]{Key: key, Default: def, Doc: "ignored with a warning: it " + reason,
		Option: "Properties",
		Apply: func(c *Config, value string) error {
			if value != "" && !strings.EqualFold(value, def) {
				c.warnings = append(c.warnings, key+" is ignored: it "+reason)
			}
			return nil
		}}
}

func saslKeys() property.Table[Config] {
	handler := "names a Java class; pass a function that gets the credentials: sasl.Plain, sasl.SCRAM512, sasl.Bearer"
	forBrokers := "is for brokers, which check tokens"
	t := property.Table[Config]{
		{Key: "sasl.mechanism", Default: "GSSAPI", Doc: "how to log in: PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER or GSSAPI",
			Differs: "that of sasl.jaas.config: its login module says which", Option: "SASL", Apply: applyMechanism},
		{Key: "sasl.jaas.config", Default: "(null)", Doc: "login module and credentials", Option: "SASL", Apply: applyJAAS},
		{Key: "sasl.kerberos.service.name", Default: "(null)", Doc: "first part of the brokers' principal, mostly kafka",
			Option: "SASL", Apply: func(c *Config, value string) error {
				c.java.service = value
				return nil
			}},
	}
	t = append(t, oauthKeys()...)
	return append(t,
		refuse("sasl.client.callback.handler.class", "(null)", handler, "org.apache.kafka.common.security.authenticator.SaslClientCallbackHandler",
			bearerPackage+"internals.OAuthBearerSaslClientCallbackHandler"),
		refuse("sasl.login.callback.handler.class", "(null)", handler,
			"org.apache.kafka.common.security.authenticator.AbstractLogin$DefaultLoginCallbackHandler",
			bearerPackage+"OAuthBearerLoginCallbackHandler", bearerPackage+"secured.OAuthBearerLoginCallbackHandler",
			bearerPackage+"internals.unsecured.OAuthBearerUnsecuredLoginCallbackHandler"),
		refuse("sasl.login.class", "(null)", "names a Java class; implement sasl.Mechanism instead",
			"org.apache.kafka.common.security.authenticator.DefaultLogin",
			"org.apache.kafka.common.security.kerberos.KerberosLogin", bearerPackage+"internals.OAuthBearerRefreshingLogin"),
		refuse("sasl.oauthbearer.jwt.validator.class", bearerPackage+"DefaultJwtValidator",
			"names a Java class; the broker checks tokens", bearerPackage+"ClientJwtValidator"),
		ignore("sasl.oauthbearer.expected.audience", "", forBrokers),
		ignore("sasl.oauthbearer.expected.issuer", "(null)", forBrokers),
		ignore("sasl.oauthbearer.allow.unverified.audience", "false", forBrokers),
		ignore("sasl.oauthbearer.allow.unverified.issuer", "false", forBrokers),
		ignore("sasl.oauthbearer.clock.skew.seconds", "30", forBrokers),
		ignore("sasl.oauthbearer.jwks.endpoint.url", "(null)", forBrokers),
		ignore("sasl.oauthbearer.jwks.endpoint.refresh.ms", "3600000", forBrokers),
		ignore("sasl.oauthbearer.jwks.endpoint.retry.backoff.ms", "100", forBrokers),
		ignore("sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms", "10000", forBrokers),
		refuse("sasl.kerberos.kinit.cmd", "/usr/bin/kinit", "names a program, and this client starts none; it renews tickets by itself"),
		ignore("sasl.kerberos.min.time.before.relogin", "60000", renews),
		ignore("sasl.kerberos.ticket.renew.jitter", "0.05", renews),
		ignore("sasl.kerberos.ticket.renew.window.factor", "0.8", renews),
	)
}

const renews = "has no use here: tickets are renewed when five sixths of their time are over"

// javaOnlyKeys are the keys that name Java classes or Java's own metrics.
func javaOnlyKeys() property.Table[Config] {
	metrics := "is about Java's metrics; here see client.Metrics and client.Observer"
	return property.Table[Config]{
		ignore("metric.reporters", "org.apache.kafka.common.metrics.JmxReporter", metrics),
		ignore("metrics.num.samples", "2", metrics),
		ignore("metrics.recording.level", "INFO", metrics),
		ignore("metrics.sample.window.ms", "30000", metrics),
		refuse("config.providers", "", "names Java classes that fetch values; fetch them before calling; credentials can come from a function (package sasl)"),
		refuse("security.providers", "(null)", "names Java classes; here it is Go's crypto/tls"),
		refuse("bootstrap.controllers", "", "connecting to controllers alone is not built yet; use bootstrap.servers"),
	}
}
