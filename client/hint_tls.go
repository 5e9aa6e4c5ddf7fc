package client

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"strings"
	"time"
)

// tlsHint explains a failed TLS handshake: which certificate, what is wrong with it, and what to set.
func (c *Client) tlsHint(err error, now time.Time) string {
	var record tls.RecordHeaderError
	var host x509.HostnameError
	var authority x509.UnknownAuthorityError
	var invalid x509.CertificateInvalidError
	refused := strings.Contains(err.Error(), "remote error")
	switch {
	case refused:
		return c.refusedHint(err.Error(), now)
	case errors.As(err, &record), hangUp(err):
		return "this port does not speak TLS: it is probably a plaintext port (security.protocol=PLAINTEXT or SASL_PLAINTEXT), " +
			"or the broker wants a client certificate (ssl.keystore.*)"
	case errors.As(err, &host):
		return fmt.Sprintf("the broker's certificate is for other names: %s is for %s; "+
			"connect by one of them (client.Seeds or bootstrap.servers), or set tls.Config.ServerName",
			subject(host.Certificate), namesOf(host.Certificate))
	case errors.As(err, &authority):
		return fmt.Sprintf("the broker's certificate %s is not signed by an authority trusted here (%s): "+
			"give the certificate of %s as ssl.truststore.location or tls.Config.RootCAs",
			subject(authority.Cert), c.trustSource(), issuer(authority.Cert))
	case errors.As(err, &invalid) && invalid.Reason == x509.Expired && invalid.Cert != nil:
		if now.Before(invalid.Cert.NotBefore) {
			return fmt.Sprintf("the broker's certificate %s is not valid before %s%s", subject(invalid.Cert), day(invalid.Cert.NotBefore), thisClock(now))
		}
		return fmt.Sprintf("the broker's certificate %s %s: renew it there%s", subject(invalid.Cert),
			describeExpiry(invalid.Cert.NotAfter, now), clockHint(invalid.Cert.NotAfter, now))
	case errors.As(err, &invalid):
		return fmt.Sprintf("the broker's certificate %s may not be used for servers, or its chain is wrong", subject(invalid.Cert))
	}
	return ""
}

// refusedHint explains a TLS alert from the broker. Alerts carry little detail, so the client examines its own
// certificate.
func (c *Client) refusedHint(alert string, now time.Time) string {
	if strings.Contains(alert, "protocol version") || strings.Contains(alert, "handshake failure") {
		return "broker and client have no version of TLS or no cipher suite in common (ssl.enabled.protocols, ssl.cipher.suites), " +
			"or the broker wants a client certificate (ssl.keystore.*)"
	}
	if !strings.Contains(alert, "certificate") {
		return ""
	}
	conf := c.tls()
	if len(conf.Certificates) == 0 && conf.GetClientCertificate == nil {
		return "the broker wants a client certificate, and there is none: set ssl.keystore.location or tls.Config.Certificates"
	}
	from := cmp.Or(c.cfg.SSL.KeystoreLocation, "ssl.keystore.key")
	if c.cfg.TLS != nil {
		from = "tls.Config"
	}
	var leaf *x509.Certificate
	if len(conf.Certificates) > 0 {
		leaf = leafOf(conf.Certificates[0])
	}
	switch {
	case leaf == nil:
		return "the broker does not accept the client certificate"
	case now.After(leaf.NotAfter):
		return fmt.Sprintf("the client certificate %s (%s) %s: renew it%s", subject(leaf), from,
			describeExpiry(leaf.NotAfter, now), clockHint(leaf.NotAfter, now))
	case now.Before(leaf.NotBefore):
		return fmt.Sprintf("the client certificate %s (%s) is not valid before %s%s", subject(leaf), from, day(leaf.NotBefore), thisClock(now))
	}
	return fmt.Sprintf("the broker does not accept the client certificate %s (%s): its trust store has to have the authority %s",
		subject(leaf), from, issuer(leaf))
}

// clockHint suggests checking the local clock if a certificate expired within the last day.
func clockHint(end, now time.Time) string {
	if now.Sub(end) > 24*time.Hour {
		return ""
	}
	return thisClock(now)
}

func thisClock(now time.Time) string {
	return fmt.Sprintf("; this machine's clock says %s: is it right?", day(now))
}

// trustSource names the setting that the trusted certificate authorities come from.
func (c *Client) trustSource() string {
	switch {
	case c.cfg.TLS != nil && c.cfg.TLS.RootCAs != nil:
		return "tls.Config.RootCAs"
	case c.cfg.TLS == nil && c.cfg.SSL.TruststoreLocation != "":
		return c.cfg.SSL.TruststoreLocation
	case c.cfg.TLS == nil && c.cfg.SSL.TruststoreCertificates != "":
		return "ssl.truststore.certificates"
	}
	return "those of this system"
}

// subject, issuer and namesOf format untrusted fields of a certificate as one short line.
func subject(cert *x509.Certificate) string {
	if cert == nil {
		return ""
	}
	return cmp.Or(oneLine(cert.Subject.String(), 100), "without a name")
}

func issuer(cert *x509.Certificate) string {
	if cert == nil {
		return "its authority"
	}
	return cmp.Or(oneLine(cert.Issuer.String(), 100), "its authority")
}

func namesOf(cert *x509.Certificate) string {
	if cert == nil {
		return "no name"
	}
	names := cert.DNSNames
	for _, ip := range cert.IPAddresses {
		names = append(names[:len(names):len(names)], ip.String())
	}
	return cmp.Or(oneLine(strings.Join(names, ", "), 200), "no name")
}
