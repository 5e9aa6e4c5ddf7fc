package fakebroker

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"math/big"
	"net"
	"time"
)

// Authority is a certificate authority (CA) for tests. With it a TLS or mTLS test needs neither files nor openssl:
//
//	ca := fakebroker.NewAuthority()
//	k := fakebroker.Start(t, fakebroker.TLS(ca.Server()))
//	cl, err := client.New(client.Cluster(k), client.TLS(ca.Trust()))
//
// Certificates are valid from one hour ago for two years. Inside testing/synctest that is virtual time. Options such as
// [Expired] make invalid ones. For an untrusted certificate, use a second Authority.
//
// Other clients and other processes need files. [Authority.PEM], [Authority.ServerPEM] and [Authority.ClientPEM] return
// their text.
type Authority struct {
	cert *x509.Certificate
	key  *ecdsa.PrivateKey
}

// CertificateOption changes a certificate before the authority signs it. You can write your own.
type CertificateOption func(*x509.Certificate)

// Expired makes a certificate that expired an hour ago.
func Expired(c *x509.Certificate) {
	c.NotBefore, c.NotAfter = time.Now().Add(-48*time.Hour), time.Now().Add(-time.Hour)
}

// NotYetValid makes a certificate that becomes valid in an hour.
func NotYetValid(c *x509.Certificate) { c.NotBefore = time.Now().Add(time.Hour) }

// ValidFor makes a certificate that expires after d. In virtual time a test can wait for that.
func ValidFor(d time.Duration) CertificateOption {
	return func(c *x509.Certificate) { c.NotAfter = time.Now().Add(d) }
}

// ForHosts makes a certificate for these host names and IP addresses, and for no others.
func ForHosts(host string, more ...string) CertificateOption {
	hosts := append([]string{host}, more...)
	return func(c *x509.Certificate) {
		c.Subject.CommonName = hosts[0]
		c.DNSNames = nil
		c.IPAddresses = nil
		for _, h := range hosts {
			if ip := net.ParseIP(h); ip != nil {
				c.IPAddresses = append(c.IPAddresses, ip)
			} else {
				c.DNSNames = append(c.DNSNames, h)
			}
		}
	}
}

// NewAuthority makes an authority with a key and a name of its own.
func NewAuthority() *Authority {
	a := &Authority{key: newKey()}
	a.cert = a.sign(&x509.Certificate{
		SerialNumber: newSerial(),
		Subject:      pkix.Name{CommonName: fmt.Sprintf("test authority %04X", random(1<<16))}, // clients look for an authority by its name
		// Virtual time starts in the year 2000. With these dates an authority from outside a bubble also works inside.
		NotBefore: time.Date(1999, 1, 1, 0, 0, 0, 0, time.UTC), NotAfter: time.Date(2099, 1, 1, 0, 0, 0, 0, time.UTC),
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageCRLSign,
	}, a.key)
	return a
}

// Trust returns the TLS configuration of a client that trusts the authority and has no certificate of its own.
func (a *Authority) Trust() *tls.Config {
	return &tls.Config{RootCAs: a.pool(), MinVersion: tls.VersionTLS12}
}

// Client returns the TLS configuration of a client that trusts the authority and has a certificate for CN=name.
func (a *Authority) Client(name string, opts ...CertificateOption) *tls.Config {
	conf := a.Trust()
	conf.Certificates = []tls.Certificate{a.client(name, opts)}
	return conf
}

// Server returns the TLS configuration of a broker, for the option TLS. Its certificate covers localhost, 127.0.0.1,
// ::1 and in-memory listeners. ForHosts makes one for other names.
//
// The broker does not request client certificates. For mTLS, set ClientAuth; ClientCAs already has the authority.
func (a *Authority) Server(opts ...CertificateOption) *tls.Config {
	return &tls.Config{Certificates: a.server(opts), ClientCAs: a.pool(), MinVersion: tls.VersionTLS12}
}

// PEM returns the certificate of the authority as text: ssl.truststore.location of Java clients, ssl.ca.location of librdkafka.
func (a *Authority) PEM() []byte { return certificatePEM(a.cert.Raw) }

// ServerPEM returns the private key and the certificate of a broker as text: ssl.keystore.location of Apache Kafka.
func (a *Authority) ServerPEM(opts ...CertificateOption) []byte {
	return keystorePEM(a.server(opts)[0])
}

// ClientPEM returns the private key and the certificate of a client as text: ssl.keystore.location of Java clients.
func (a *Authority) ClientPEM(name string, opts ...CertificateOption) []byte {
	return keystorePEM(a.client(name, opts))
}

// memoryBrokers is how many broker ids, from 0 on, the certificate for listeners in memory covers.
const memoryBrokers = 100

// server issues the brokers' certificates. If an option names hosts, there is one, for those. Otherwise there are two:
// one for this machine, and one for listeners in memory.
func (a *Authority) server(opts []CertificateOption) []tls.Certificate {
	c := leaf("", x509.ExtKeyUsageServerAuth, opts)
	if len(c.DNSNames)+len(c.IPAddresses) > 0 {
		return []tls.Certificate{a.issue(c)}
	}
	inMemory := *c
	hosts := make([]string, memoryBrokers)
	for id := range hosts {
		hosts[id] = memoryHost(int32(id))
	}
	ForHosts("localhost", "127.0.0.1", "::1")(c)
	ForHosts(hosts[0], hosts[1:]...)(&inMemory)
	return []tls.Certificate{a.issue(c), a.issue(&inMemory)} // crypto/tls picks one by the server name
}

func (a *Authority) client(name string, opts []CertificateOption) tls.Certificate {
	return a.issue(leaf(name, x509.ExtKeyUsageClientAuth, opts))
}

// leaf returns a certificate template. It is valid from an hour ago, to allow for clock skew.
func leaf(name string, usage x509.ExtKeyUsage, opts []CertificateOption) *x509.Certificate {
	now := time.Now()
	c := &x509.Certificate{Subject: pkix.Name{CommonName: name}, NotBefore: now.Add(-time.Hour), NotAfter: now.AddDate(2, 0, 0),
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{usage}}
	for _, o := range opts {
		o(c)
	}
	return c
}

// issue signs a certificate with a new key.
func (a *Authority) issue(c *x509.Certificate) tls.Certificate {
	c.SerialNumber = newSerial()
	key := newKey()
	signed := a.sign(c, key)
	return tls.Certificate{Certificate: [][]byte{signed.Raw}, PrivateKey: key, Leaf: signed}
}

// sign makes the certificate of a key. The first one is the authority's own.
func (a *Authority) sign(c *x509.Certificate, key *ecdsa.PrivateKey) *x509.Certificate {
	parent := a.cert
	if parent == nil {
		parent = c
	}
	der, err := x509.CreateCertificate(rand.Reader, c, parent, key.Public(), a.key)
	if err != nil {
		panic(fmt.Sprintf("fakebroker: cannot make the certificate %s for %q: %v", c.Subject, c.DNSNames, err)) // only an option can be wrong
	}
	signed, err := x509.ParseCertificate(der)
	if err != nil {
		panic(fmt.Sprintf("fakebroker: cannot read the certificate %s for %q: %v", c.Subject, c.DNSNames, err))
	}
	return signed
}

func (a *Authority) pool() *x509.CertPool {
	p := x509.NewCertPool()
	p.AddCert(a.cert)
	return p
}

func newKey() *ecdsa.PrivateKey {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		panic(err) // crypto/rand does not fail
	}
	return key
}

func newSerial() *big.Int { return big.NewInt(1 + random(1<<62)) }

func certificatePEM(der []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
}

func keystorePEM(c tls.Certificate) []byte {
	key, err := x509.MarshalPKCS8PrivateKey(c.PrivateKey)
	if err != nil {
		panic(err) // cannot happen for a key from newKey
	}
	return append(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}), certificatePEM(c.Certificate[0])...)
}
