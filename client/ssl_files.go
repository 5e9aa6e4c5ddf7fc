package client

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/wire/keystore"
)

// watchTLS returns the source of the TLS configuration for the next connection. It reads the files again when they have
// changed. A file that cannot be used leaves the old configuration in use, and is warned about once.
func watchTLS(ssl *SSLConfig, log *slog.Logger) (func() *tls.Config, error) {
	w, err := keystore.Watch(ssl.Build, ssl.TruststoreLocation, ssl.KeystoreLocation, ssl.KeyLocation,
		ssl.CertificateLocation)
	return func() *tls.Config {
		conf, again, err := w.Current()
		switch {
		case err != nil:
			log.Warn("kafka: a changed file of the TLS configuration cannot be used; new connections use what was read before",
				"key", sslKey(err), "error", oneLine(err.Error(), 300))
		case again:
			log.Info("kafka: read the files of the TLS configuration again")
		}
		return conf
	}, err
}

// expiryNotice is how long before a certificate expires the warnings begin.
const expiryNotice = 14 * 24 * time.Hour

// lintCertificates reports the client's certificates and authorities that expire soon.
func (c *Config) lintCertificates(now time.Time) (out []string) {
	if !c.Security.UsesTLS() {
		return nil
	}
	conf, from := c.TLS, "tls.Config.Certificates"
	if conf == nil {
		from, out = cmp.Or(c.SSL.KeystoreLocation, c.SSL.CertificateLocation, "ssl.keystore.key"),
			c.SSL.lintUnsupported()
		var err error
		conf, err = c.SSL.Build()
		if err != nil {
			return nil // Validate reports the error
		}
	}
	for _, cert := range conf.Certificates {
		if leaf := leafOf(cert); leaf != nil && leaf.NotAfter.Before(now.Add(expiryNotice)) {
			out = append(out, fmt.Sprintf("the client's certificate %s (%s) %s", leaf.Subject, from,
				describeExpiry(leaf.NotAfter, now)))
		}
	}
	if last := c.SSL.lastAuthority(); last != nil && c.TLS == nil && last.NotAfter.Before(now.Add(expiryNotice)) {
		out = append(out, fmt.Sprintf("all authorities in %s end soon; the last one, %s, %s", c.SSL.TruststoreLocation,
			last.Subject, describeExpiry(last.NotAfter, now)))
	}
	return out
}

// lintUnsupported reports the TLS versions and cipher suites that Build leaves out.
func (s *SSLConfig) lintUnsupported() []string {
	protocols, _ := keystore.SelectProtocols(new(tls.Config), s.Protocols)
	suites, _ := keystore.SelectCipherSuites(new(tls.Config), s.CipherSuites)
	if all := append(protocols, suites...); all != nil {
		return []string{"these TLS versions or cipher suites are not supported, and are left out: " +
			strings.Join(all, ", ")}
	}
	return nil
}

func leafOf(cert tls.Certificate) *x509.Certificate {
	if cert.Leaf == nil && len(cert.Certificate) > 0 {
		cert.Leaf, _ = x509.ParseCertificate(cert.Certificate[0])
	}
	return cert.Leaf
}

// describeExpiry says when a certificate expires, or has expired.
func describeExpiry(end, now time.Time) string {
	if end.After(now) {
		return fmt.Sprintf("ends on %s, in %s", day(end), days(end.Sub(now)))
	}
	return fmt.Sprintf("ended on %s, %s ago", day(end), days(now.Sub(end)))
}

func day(t time.Time) string { return t.UTC().Format("2006-01-02 15:04 MST") }

// days formats a duration in days, or in minutes if it is short.
func days(d time.Duration) string {
	if n := int(d / (24 * time.Hour)); n > 1 {
		return fmt.Sprintf("%d days", n)
	}
	return d.Round(time.Minute).String()
}

// lastAuthority returns the certificate of the trust store that expires last; nil without a trust store file.
func (s *SSLConfig) lastAuthority() (last *x509.Certificate) {
	if s.TruststoreLocation == "" {
		return nil
	}
	store, err := s.truststore()
	if err != nil {
		return nil
	}
	for _, cert := range store.Trusted {
		if last == nil || cert.NotAfter.After(last.NotAfter) {
			last = cert
		}
	}
	return last
}
