package security

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"log/slog"
	"math/big"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
)

// stored is a key with its certificate, as dynamic configs of the listener TLS.
func stored(t *testing.T, serial int64, name string, hosts ...string) map[string]string {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	require.NoError(t, err)
	c := &x509.Certificate{SerialNumber: big.NewInt(serial), Subject: pkix.Name{CommonName: name}, DNSNames: hosts, NotAfter: time.Now().Add(time.Hour)}
	der, err := x509.CreateCertificate(rand.Reader, c, c, key.Public(), key)
	require.NoError(t, err)
	secret, err := x509.MarshalPKCS8PrivateKey(key)
	require.NoError(t, err)
	return map[string]string{
		"listener.name.tls.ssl.keystore.type":              "PEM",
		"listener.name.tls.ssl.keystore.key":               string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: secret})),
		"listener.name.tls.ssl.keystore.certificate.chain": string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})),
	}
}

// fakebroker/interop runs the same steps against Apache Kafka.
func TestAListenerFollowsAlteredKeys(t *testing.T) {
	static, err := config.NewLayers(stored(t, 1, "a", "x"))
	require.NoError(t, err)
	k, err := NewKeys(static, "TLS", false, slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	serial := func() int64 {
		conf, err := k.TLS().GetConfigForClient(nil)
		require.NoError(t, err)
		return conf.Certificates[0].Leaf.SerialNumber.Int64()
	}
	require.NoError(t, k.Check(static))
	next := static.With(stored(t, 2, "a", "x", "y"), nil)
	require.NoError(t, k.Check(next))
	require.EqualValues(t, 1, serial())
	k.Follow(next)
	require.EqualValues(t, 2, serial())

	require.ErrorContains(t, k.Check(static.With(stored(t, 3, "b", "x", "y"), nil)), "Keystore DistinguishedName does not match:  existing={alias=kafka, DN=CN=a}, new={alias=kafka, DN=CN=b}")
	require.ErrorContains(t, k.Check(static.With(stored(t, 3, "a", "x"), nil)), "Keystore SubjectAltNames do not match:  existing={alias=kafka, SAN=[[2, x], [2, y]]}, new={alias=kafka, SAN=[[2, x]]}")
	broken := static.With(map[string]string{"listener.name.tls.ssl.keystore.key": "none"}, nil)
	require.ErrorContains(t, k.Check(broken), "Failed to load PEM SSL keystore")
	k.Follow(broken)
	require.EqualValues(t, 2, serial(), "what cannot be used changes nothing")
	k.Follow(static)
	require.EqualValues(t, 1, serial())
}
