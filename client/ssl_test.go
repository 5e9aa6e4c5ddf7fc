package client_test

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"log/slog"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// authority signs certificates.
type authority struct {
	cert *x509.Certificate
	key  *ecdsa.PrivateKey
	pem  []byte
}

func newAuthority(t *testing.T, name string) *authority {
	a := &authority{}
	a.cert, a.key, a.pem, _ = a.sign(t, &x509.Certificate{Subject: pkix.Name{CommonName: name}, IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign})
	return a
}

// sign fills what a template leaves out. An authority without a certificate signs itself.
func (a *authority) sign(t *testing.T, c *x509.Certificate) (*x509.Certificate, *ecdsa.PrivateKey, []byte, []byte) {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	require.NoError(t, err)
	c.SerialNumber = big.NewInt(time.Now().UnixNano())
	if c.NotAfter.IsZero() {
		c.NotBefore, c.NotAfter = time.Now().Add(-time.Hour), time.Now().Add(100*24*time.Hour)
	}
	parent, signer := a.cert, a.key
	if parent == nil {
		parent, signer = c, key
	}
	der, err := x509.CreateCertificate(rand.Reader, c, parent, &key.PublicKey, signer)
	require.NoError(t, err)
	cert, err := x509.ParseCertificate(der)
	require.NoError(t, err)
	secret, err := x509.MarshalPKCS8PrivateKey(key)
	require.NoError(t, err)
	return cert, key, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: secret})
}

// leaf makes a certificate for servers and clients: key and chain in one PEM.
func (a *authority) leaf(t *testing.T, name string, from, to time.Duration) []byte {
	now := time.Now()
	_, _, cert, key := a.sign(t, &x509.Certificate{Subject: pkix.Name{CommonName: name}, NotBefore: now.Add(from), NotAfter: now.Add(to),
		DNSNames: []string{name}, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}, KeyUsage: x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}})
	return append(key, cert...)
}

func pair(t *testing.T, both []byte) tls.Certificate {
	cert, err := tls.X509KeyPair(both, both)
	require.NoError(t, err)
	return cert
}

func write(t *testing.T, name string, data []byte) string {
	t.Helper()
	require.NoError(t, os.WriteFile(name+".new", data, 0o600))
	require.NoError(t, os.Rename(name+".new", name))
	return name
}

const year = 365 * 24 * time.Hour

// TestTLSFailuresNameTheCertificate has one broker that wants client certificates, and every mistake on both sides.
func TestTLSFailuresNameTheCertificate(t *testing.T) {
	ours, other := newAuthority(t, "our authority"), newAuthority(t, "other authority")
	dir := t.TempDir()
	trust := write(t, filepath.Join(dir, "trust.pem"), ours.pem)
	roots := x509.NewCertPool()
	roots.AddCert(ours.cert)
	ended, early := time.Now().Add(-3*24*time.Hour-time.Minute).UTC().Format("2006-01-02"), time.Now().Add(24*time.Hour).UTC().Format("2006-01-02")
	good := ours.leaf(t, "broker.example", -year, year)
	for _, c := range []struct {
		name           string
		broker, client []byte
		versions       uint16
		says           []string
	}{
		{"good", good, ours.leaf(t, "me", -year, year), 0, nil},
		{"expired", ours.leaf(t, "old.example", -year, -3*24*time.Hour-time.Minute), nil, 0, []string{"the broker's certificate CN=old.example ended on " + ended, "3 days ago"}},
		{"not yet", ours.leaf(t, "new.example", 24*time.Hour, year), nil, 0, []string{"CN=new.example is not valid before " + early, "clock"}},
		{"stranger", other.leaf(t, "odd.example", -year, year), nil, 0, []string{"CN=odd.example is not signed by an authority trusted here (" + trust, "CN=other authority", "ssl.truststore.location"}},
		{"no client certificate", good, nil, 0, []string{"the broker wants a client certificate, and there is none: set ssl.keystore.location"}},
		{"expired client", good, ours.leaf(t, "me", -year, -3*24*time.Hour-time.Minute), 0, []string{"the client certificate CN=me (" + dir, "ended on " + ended}},
		{"early client", good, ours.leaf(t, "me", 24*time.Hour, year), 0, []string{"the client certificate CN=me", "is not valid before " + early}},
		{"client of another authority", good, other.leaf(t, "me", -year, year), 0, []string{"does not accept the client certificate CN=me", "the authority CN=other authority"}},
		{"old TLS", good, nil, tls.VersionTLS11, []string{"no version of TLS"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			conf := &tls.Config{Certificates: []tls.Certificate{pair(t, c.broker)}, ClientAuth: tls.RequireAndVerifyClientCert, ClientCAs: roots, MaxVersion: c.versions}
			if c.versions != 0 {
				conf.MinVersion = tls.VersionTLS10
			}
			addr, _ := tlsPeer(t, conf, nil)
			properties := map[string]string{"security.protocol": "SSL", "ssl.truststore.location": trust}
			if c.client != nil {
				properties["ssl.keystore.location"] = write(t, filepath.Join(dir, "me.pem"), c.client)
			}
			if c.says == nil {
				cl, err := client.New(client.Seeds(addr), client.Properties(properties))
				require.NoError(t, err)
				defer cl.Close()
				_, err = cl.AwaitTopics(t.Context())
				require.NoError(t, err)
				return
			}
			err := failure(t, addr, client.Properties(properties), client.Logger(nil))
			require.ErrorIs(t, err, client.ErrTLS)
			for _, text := range c.says {
				require.ErrorContains(t, err, text)
			}
		})
	}
}

// TestChangedFilesAreUsed renews the certificates of both sides below a client.
func TestChangedFilesAreUsed(t *testing.T) {
	dir, old, next := t.TempDir(), newAuthority(t, "old"), newAuthority(t, "next")
	trust, store := filepath.Join(dir, "trust.pem"), filepath.Join(dir, "store.pem")
	write(t, trust, old.pem)
	write(t, store, old.leaf(t, "me", -year, year))
	var mu sync.Mutex
	now := old // the broker's authority, for itself and its clients
	addr, peer := tlsPeer(t, &tls.Config{GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) {
		mu.Lock()
		defer mu.Unlock()
		roots := x509.NewCertPool()
		roots.AddCert(now.cert)
		return &tls.Config{Certificates: []tls.Certificate{pair(t, now.leaf(t, "broker", -year, year))}, ClientAuth: tls.RequireAndVerifyClientCert, ClientCAs: roots}, nil
	}}, serveCluster)
	var log wiretest.Log
	c, err := client.New(client.Seeds(addr), client.Logger(log.Logger(slog.LevelInfo)), client.Properties(map[string]string{
		"security.protocol": "SSL", "ssl.truststore.location": trust, "ssl.keystore.location": store}))
	require.NoError(t, err)
	defer c.Close()
	connect := func() error {
		peer.Drop(1)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		_, err := c.Request(ctx, client.AnyBroker(), clusterRequest())
		return err
	}
	require.NoError(t, connect())
	write(t, store, []byte("half a file"))
	require.NoError(t, connect())
	require.NoError(t, connect())
	require.Equal(t, 1, strings.Count(log.String(), "cannot be used"), log.String())
	require.Contains(t, log.String(), "key=ssl.keystore.location")
	mu.Lock()
	now = next
	mu.Unlock()
	write(t, trust, next.pem)
	write(t, store, next.leaf(t, "me", -year, year))
	require.NoError(t, connect())
	require.Contains(t, log.String(), "read the files of the TLS configuration again")
}

func TestCertificatesThatEndSoonAreWarnedAbout(t *testing.T) {
	dir, a := t.TempDir(), newAuthority(t, "authority")
	for life, says := range map[time.Duration]string{year: "", 13*24*time.Hour + time.Minute: "in 13 days", 26 * time.Hour: "in 26h0m0s", -50 * time.Hour: "ended on "} {
		cfg := client.DefaultConfig()
		store := write(t, filepath.Join(dir, "store.pem"), a.leaf(t, "me", -year, life))
		client.Properties(map[string]string{"security.protocol": "SSL", "ssl.keystore.location": store})(&cfg)
		text := strings.Join(cfg.Lint(), "\n")
		require.Equal(t, says != "", strings.Contains(text, "the client's certificate CN=me ("+store+") end"), text)
		require.Contains(t, text, says)
		cfg = client.DefaultConfig()
		client.TLS(&tls.Config{Certificates: []tls.Certificate{pair(t, a.leaf(t, "me", -year, life))}})(&cfg)
		require.Contains(t, strings.Join(cfg.Lint(), "\n"), says)
	}
	cfg := client.DefaultConfig()
	client.Properties(map[string]string{"security.protocol": "SSL", "ssl.truststore.location": write(t, filepath.Join(dir, "trust.pem"), a.leaf(t, "ca", -year, time.Hour))})(&cfg)
	require.Contains(t, strings.Join(cfg.Lint(), "\n"), "all authorities in "+dir)
}

// The stores that keytool and OpenSSL made are those of wire/keystore.
func TestStoresOfJavaByProperties(t *testing.T) {
	for _, c := range []struct{ kind, keys, trust, problem string }{
		{"JKS", "alice.jks", "trust.jks", ""}, {"PKCS12", "alice.p12", "trust.p12", ""}, {"", "alice.p12", "trust.jks", ""},
		{"PEM", "alice.p12", "trust.p12", "ssl.truststore.location: ../wire/keystore/testdata/trust.p12: the file is PKCS12, but ssl.truststore.type is PEM: set ssl.truststore.type=PKCS12"},
		{"JKS", "alice.jks", "missing.jks", "ssl.truststore.location: open ../wire/keystore/testdata/missing.jks"},
	} {
		properties := map[string]string{"bootstrap.servers": "b:9092", "security.protocol": "SSL",
			"ssl.keystore.location": "../wire/keystore/testdata/" + c.keys, "ssl.keystore.password": "store-pw", "ssl.key.password": "store-pw",
			"ssl.truststore.location": "../wire/keystore/testdata/" + c.trust, "ssl.truststore.password": "store-pw"}
		if c.kind != "" {
			properties["ssl.keystore.type"], properties["ssl.truststore.type"] = c.kind, c.kind
		}
		cfg := client.DefaultConfig()
		client.Properties(properties)(&cfg)
		err := cfg.Validate()
		if c.problem != "" {
			require.ErrorContains(t, err, c.problem)
			continue
		}
		require.NoError(t, err)
		conf, err := cfg.SSL.Build()
		require.NoError(t, err)
		require.Len(t, conf.Certificates, 1)
		require.NotNil(t, conf.RootCAs)
	}
}
