package client

import (
	"fmt"
	"strings"
	"time"
)

// Lint reports settings that are valid but probably mistakes. New logs each of them as a warning.
func (c *Config) Lint() []string {
	out := append([]string(nil), c.warnings...)
	if c.Security == SecuritySASLPlaintext && c.SASL != nil {
		if secret := map[string]string{"PLAIN": "password", "OAUTHBEARER": "token"}[c.SASL.Name()]; secret != "" {
			out = append(out, fmt.Sprintf("security.protocol=SASL_PLAINTEXT with sasl.mechanism=%s sends the %s unencrypted; "+
				"use SASL_SSL outside of a trusted network", c.SASL.Name(), secret))
		}
	}
	skippedByTLS := c.TLS != nil && c.TLS.InsecureSkipVerify && c.TLS.VerifyConnection == nil
	skippedBySSL := c.TLS == nil && c.SSL.SkipHostCheck
	if c.Security.UsesTLS() && (skippedByTLS || skippedBySSL) {
		out = append(out, "the broker's certificate is not checked against its host name: anyone with a trusted certificate can pose as the broker")
	}
	out = append(out, c.lintUnusedSecurity()...)
	out = append(out, c.lintCertificates(time.Now())...)
	if c.MaxIdle > 10*time.Minute {
		out = append(out, fmt.Sprintf("connections.max.idle.ms is %s, but brokers close idle connections after 10 minutes by default", c.MaxIdle))
	}
	if c.APITimeout < c.RequestTimeout {
		out = append(out, fmt.Sprintf("default.api.timeout.ms (%s) is shorter than request.timeout.ms (%s): "+
			"no request is ever tried twice after a time-out", c.APITimeout, c.RequestTimeout))
	}
	if c.MetadataMaxAge < time.Second {
		out = append(out, fmt.Sprintf("metadata.max.age.ms is %s: that many requests are a load for the brokers", c.MetadataMaxAge))
	}
	oneRemoteSeed := len(c.Seeds) == 1 && !strings.HasPrefix(c.Seeds[0], "127.") &&
		!strings.HasPrefix(c.Seeds[0], "localhost")
	if oneRemoteSeed && !c.Rebootstrap {
		out = append(out, "there is one bootstrap server and rebootstrap is off: the client cannot start while that broker is down")
	}
	return out
}

// String returns the main settings, one on each line, with secrets redacted. Each appears under its Kafka property
// name, or under its field name if Kafka has no such property.
func (c Config) String() string {
	var b strings.Builder
	line := func(key string, value any) { fmt.Fprintf(&b, "%s=%v\n", key, value) }
	millis := func(key string, d time.Duration) { line(key, d.Milliseconds()) }
	line("bootstrap.servers", strings.Join(c.Seeds, ","))
	line("client.id", c.ClientID)
	line("client.rack", c.Rack)
	line("client.dns.lookup", c.DNSLookup)
	millis("bootstrap.resolve.timeout.ms", c.BootstrapResolveTimeout)
	line("security.protocol", c.Security)
	if c.SASL != nil {
		line("sasl.mechanism", c.SASL.Name())
		line("sasl.jaas.config", "[redacted]")
	}
	millis("request.timeout.ms", c.RequestTimeout)
	millis("default.api.timeout.ms", c.APITimeout)
	millis("socket.connection.setup.timeout.ms", c.SetupTimeout)
	millis("socket.connection.setup.timeout.max.ms", c.SetupTimeoutMax)
	millis("reconnect.backoff.ms", c.ReconnectBackoff)
	millis("reconnect.backoff.max.ms", c.ReconnectBackoffMax)
	millis("retry.backoff.ms", c.RetryBackoff)
	millis("retry.backoff.max.ms", c.RetryBackoffMax)
	millis("connections.max.idle.ms", c.MaxIdle)
	millis("metadata.max.age.ms", c.MetadataMaxAge)
	line("metadata.recovery.strategy", recovery(c.Rebootstrap))
	millis("metadata.recovery.rebootstrap.trigger.ms", c.RebootstrapTrigger)
	line("metadata.cluster.check.enable", c.CheckCluster)
	line("allow.auto.create.topics", c.AutoCreateTopics)
	line("send.buffer.bytes", c.SendBuffer)
	line("receive.buffer.bytes", c.ReceiveBuffer)
	line("Config.WriteTimeout", c.WriteTimeout)
	line("Config.MaxResponseBytes", c.MaxResponseBytes)
	line("Config.MaxQueued", c.MaxQueued)
	line("Config.MemoryBudget", c.MemoryBudget)
	return b.String()
}

// GoString returns the same text as String, so that %#v reveals no secrets.
func (c Config) GoString() string { return c.String() }

func recovery(on bool) string {
	if on {
		return "rebootstrap"
	}
	return "none"
}
