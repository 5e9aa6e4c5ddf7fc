package interop

import (
	"crypto/tls"
	"crypto/x509"
	"net"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/channel"
	"github.com/ottla-kafka/ottla/wire/message"
)

// TestOurNodesLogInAtApacheKafka: with TLS and without, by each mechanism that nodes have.
func TestOurNodesLogInAtApacheKafka(t *testing.T) {
	t.Parallel()
	ca, err := os.ReadFile(filepath.Join(certDir, "ca.pem"))
	require.NoError(t, err)
	conf := &tls.Config{RootCAs: x509.NewCertPool()}
	require.True(t, conf.RootCAs.AppendCertsFromPEM(ca))
	secure := func() *tls.Config { return conf }
	for _, c := range []struct {
		listener string
		channel.Login
		says string
	}{
		{"SSL", channel.Login{TLS: secure}, ""},
		{"SASL_PLAINTEXT", channel.Login{Mechanism: "PLAIN", Password: saslPassword}, ""},
		{"SASL_SSL", channel.Login{TLS: secure, Mechanism: "PLAIN", Password: saslPassword}, ""},
		{"LOGINS", channel.Login{TLS: secure, Mechanism: "SCRAM-SHA-256", Password: saslPassword}, ""},
		{"LOGINS", channel.Login{TLS: secure, Mechanism: "SCRAM-SHA-512", Password: saslPassword}, ""},
		{"LOGINS", channel.Login{TLS: secure, Mechanism: "SCRAM-SHA-512", Password: "wrong"}, "it refuses the user ann"},
		{"LOGINS", channel.Login{TLS: secure, Mechanism: "PLAIN", Password: saslPassword}, "its listener has SCRAM"},
		{"SASL_PLAINTEXT", channel.Login{Mechanism: "PLAIN", Password: "wrong"}, "it refuses the user ann"},
		{"SSL", channel.Login{}, "may want"},
		{"PLAINTEXT", channel.Login{TLS: secure}, "TLS handshake"},
	} {
		c.User = saslUser
		ch := channel.New(channel.Options{Dial: new(net.Dialer).DialContext, Login: c.Login})
		got := make(chan error)
		ch.Send(channel.Node{ID: 1, Addr: kafkaListeners[c.listener]}, message.NewDescribeClusterRequest(), testTimeout, func(_ message.Response, err error) { got <- err })
		if err := <-got; c.says == "" {
			require.NoError(t, err, "%s %s", c.listener, c.Mechanism)
		} else {
			require.ErrorIs(t, err, channel.ErrLogin)
			require.ErrorContains(t, err, c.says)
		}
		require.NoError(t, ch.Close())
	}
}
