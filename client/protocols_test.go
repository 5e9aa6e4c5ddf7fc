package client_test

import (
	"crypto/tls"
	"crypto/x509"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/sasl"
	"github.com/ottla-kafka/ottla/fakebroker"
)

// TestWrongProtocolsNameTheRightOne comes by each protocol to the ports of all others.
func TestWrongProtocolsNameTheRightOne(t *testing.T) {
	t.Parallel()
	cert, ca, _ := certificate(t, "127.0.0.1")
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(ca)
	secure, login := client.TLS(&tls.Config{RootCAs: roots}), client.SASL(sasl.Plain(sasl.User("alice", "wonder")))
	clients := map[client.Security][]client.Option{client.SecurityPlaintext: nil, client.SecuritySSL: {secure}, client.SecuritySASLPlaintext: {login}, client.SecuritySASLSSL: {secure, login}}
	encrypt, users := fakebroker.TLS(&tls.Config{Certificates: []tls.Certificate{cert}}), fakebroker.User("alice", "wonder")
	ports := map[client.Security][]fakebroker.Option{client.SecurityPlaintext: nil, client.SecuritySSL: {encrypt}, client.SecuritySASLPlaintext: {users}, client.SecuritySASLSSL: {encrypt, users}}
	for port, options := range ports {
		k := fakebroker.Start(t, append([]fakebroker.Option{fakebroker.Listen("127.0.0.1:0")}, options...)...)
		for protocol, opts := range clients {
			if protocol == port {
				continue
			}
			err := failure(t, k.Addrs()[0], append(opts, client.Logger(nil))...)
			require.ErrorContains(t, err, "set security.protocol="+string(port)+" ", "%s at %s", protocol, port)
			if port.UsesSASL() && protocol.UsesTLS() != port.UsesTLS() {
				require.ErrorContains(t, err, "wants a SASL login (PLAIN", "%s at %s", protocol, port)
			}
		}
	}
}
