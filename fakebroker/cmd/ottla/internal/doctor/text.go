package doctor

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/client"
)

// formatDuration formats a duration with few digits.
func formatDuration(d time.Duration) string {
	switch {
	case d < time.Millisecond:
		return d.Round(10 * time.Microsecond).String()
	case d < time.Second:
		return d.Round(time.Millisecond).String()
	}
	return d.Round(100 * time.Millisecond).String()
}

// tlsText describes the TLS version and the broker's certificate.
func tlsText(s *tls.ConnectionState, now time.Time) string {
	cert := s.PeerCertificates[0]
	return fmt.Sprintf("%s; the broker's certificate %s is for %s, ends %s, and is signed by %s", tls.VersionName(s.Version), cert.Subject, hostsOf(cert),
		endText(cert.NotAfter, now), cert.Issuer)
}

func endText(end, now time.Time) string {
	left := end.Sub(now)
	if left < 48*time.Hour {
		return "in " + left.Round(time.Minute).String()
	}
	return fmt.Sprintf("on %s, in %d days", end.UTC().Format(time.DateOnly), left/(24*time.Hour))
}

func hostsOf(cert *x509.Certificate) string {
	hosts := slices.Clone(cert.DNSNames)
	for _, ip := range cert.IPAddresses {
		hosts = append(hosts, ip.String())
	}
	if len(hosts) == 0 {
		return "no host"
	}
	if most := 5; len(hosts) > most {
		hosts = append(hosts[:most], fmt.Sprintf("and %d more", len(hosts)-most))
	}
	return strings.Join(hosts, ", ")
}

// principalOf returns the client's principal, or a description if the client cannot know it. Brokers derive the
// principal of a token or a certificate by rules that clients cannot see.
func principalOf(d client.Diagnosis, cfg client.Config) string {
	switch {
	case d.User != "":
		return "User:" + d.User
	case cfg.Security.UsesSASL():
		return "the principal of the token"
	case cfg.Security.UsesTLS():
		return "the principal of this connection"
	}
	return "User:ANONYMOUS"
}
