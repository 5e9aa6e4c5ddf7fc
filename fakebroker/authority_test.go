package fakebroker_test

import (
	"crypto/tls"
	"crypto/x509"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
)

// requestWith sends one request from a client with these options.
func requestWith(t *testing.T, k *fakebroker.Cluster, opts ...client.Option) error {
	t.Helper()
	cl, err := client.New(append([]client.Option{client.Cluster(k), client.Logger(nil)}, opts...)...)
	require.NoError(t, err)
	defer cl.Close()
	_, err = admin.New(cl).DescribeCluster(t.Context())
	return err
}

func TestCertificatesOfAnAuthority(t *testing.T) {
	ca := fakebroker.NewAuthority()
	for name, c := range map[string]struct {
		server *tls.Config
		says   string
	}{
		"good":          {ca.Server(), ""},
		"expired":       {ca.Server(fakebroker.Expired), "certificate CN=localhost ended on"},
		"not yet valid": {ca.Server(fakebroker.NotYetValid), "is not valid before"},
		"another host":  {ca.Server(fakebroker.ForHosts("kafka.example", "10.0.0.7")), "is for kafka.example, 10.0.0.7"},
		"a stranger's":  {fakebroker.NewAuthority().Server(), "is not signed by an authority trusted here"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			k := fakebroker.Start(t, fakebroker.TLS(c.server), fakebroker.Listen("127.0.0.1:0"))
			if err := requestWith(t, k, client.TLS(ca.Trust())); c.says == "" {
				require.NoError(t, err)
			} else {
				require.ErrorIs(t, err, client.ErrTLS)
				require.ErrorContains(t, err, c.says)
			}
		})
	}
}

func TestClientCertificatesOfAnAuthority(t *testing.T) {
	ca := fakebroker.NewAuthority()
	server := ca.Server()
	server.ClientAuth = tls.RequireAndVerifyClientCert
	k := fakebroker.Start(t, fakebroker.TLS(server))
	require.NoError(t, requestWith(t, k, client.TLS(ca.Client("alice"))))
	require.ErrorContains(t, requestWith(t, k, client.TLS(ca.Trust())), "the broker wants a client certificate")
	require.ErrorContains(t, requestWith(t, k, client.TLS(ca.Client("alice", fakebroker.Expired))), "the client certificate CN=alice (tls.Config) ended on")
	stranger := fakebroker.NewAuthority().Client("eve")
	stranger.RootCAs = ca.Trust().RootCAs
	require.ErrorContains(t, requestWith(t, k, client.TLS(stranger)), "does not accept the client certificate CN=eve")
}

// A certificate that ends is a matter of milliseconds in virtual time. The authority may be from outside.
func TestCertificatesEndInVirtualTime(t *testing.T) {
	ca := fakebroker.NewAuthority()
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.TLS(ca.Server(fakebroker.ValidFor(time.Hour))))
		require.NoError(t, requestWith(t, k, client.TLS(ca.Trust())))
		time.Sleep(90 * time.Minute)
		require.ErrorContains(t, requestWith(t, k, client.TLS(ca.Trust())), "ended on 2000-01-01 01:00 UTC, 30m0s ago")
		require.NoError(t, k.Close())
	})
}

func TestAuthorityWritesPEM(t *testing.T) {
	ca := fakebroker.NewAuthority()
	roots := x509.NewCertPool()
	require.True(t, roots.AppendCertsFromPEM(ca.PEM()))
	for _, text := range [][]byte{ca.ServerPEM(), ca.ClientPEM("alice")} {
		pair, err := tls.X509KeyPair(text, text)
		require.NoError(t, err)
		_, err = pair.Leaf.Verify(x509.VerifyOptions{Roots: roots, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny}})
		require.NoError(t, err)
	}
}
