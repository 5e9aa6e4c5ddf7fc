package harness_test

import (
	"crypto/tls"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
)

// The files of broker and client are replaced while a producer and a consumer work. No record fails and no connection ends. New
// connections use the new certificates on both sides.
func TestCertificatesAreExchangedUnderLoad(t *testing.T) {
	ca, dir := fakebroker.NewAuthority(), t.TempDir()
	write := func(name string, pem []byte) string {
		file := filepath.Join(dir, name)
		require.NoError(t, os.WriteFile(file+".new", pem, 0o600))
		err := os.Rename(file+".new", file)
		for end := time.Now().Add(time.Minute); err != nil && runtime.GOOS == "windows" && time.Now().Before(end); {
			time.Sleep(time.Millisecond) // Windows refuses while the file is being read
			err = os.Rename(file+".new", file)
		}
		require.NoError(t, err)
		return file
	}
	trusted := write("ca.pem", ca.PEM())
	k := fakebroker.Start(t, fakebroker.Topic("orders", 1), fakebroker.AuditACLs(), fakebroker.Properties(map[string]string{
		"listeners": "SSL://127.0.0.1:0", "ssl.client.auth": "required", "ssl.truststore.type": "PEM", "ssl.truststore.location": trusted,
		"ssl.keystore.type": "PEM", "ssl.keystore.location": write("broker.pem", ca.ServerPEM())}))
	var ends brokenConnections
	cl, err := client.New(client.Seeds(k.Addrs()...), client.Observe(&ends), client.Properties(map[string]string{
		"security.protocol": "SSL", "ssl.truststore.type": "PEM", "ssl.truststore.location": trusted,
		"ssl.keystore.type": "PEM", "ssl.keystore.location": write("client.pem", ca.ClientPEM("app-0"))}))
	require.NoError(t, err)
	defer cl.Close()
	p, err := producer.New(cl)
	require.NoError(t, err)
	c, err := consumer.New(cl, consumer.Topics("orders"), consumer.From(consumer.Earliest))
	require.NoError(t, err)

	const rounds, each = 5, 200
	serials := map[string]bool{}
	for sent, read, round := 0, 0, 1; round <= rounds; round++ {
		for ; sent < round*each; sent++ {
			require.NoError(t, p.Submit(t.Context(), producer.Record{Topic: "orders", Value: fmt.Append(nil, sent)}, nil))
			if sent%each == each/2 {
				write("broker.pem", ca.ServerPEM())
				write("client.pem", ca.ClientPEM(fmt.Sprint("app-", round)))
				conn, err := tls.Dial("tcp", k.Addrs()[0], ca.Client("probe"))
				require.NoError(t, err)
				serials[conn.ConnectionState().PeerCertificates[0].SerialNumber.String()] = true
				conn.Close()
			}
		}
		for read < sent {
			records, err := c.Poll(t.Context(), 1000)
			require.NoError(t, err)
			for _, r := range records {
				require.Equal(t, fmt.Sprint(read), string(r.Value))
				read++
			}
		}
	}
	require.Len(t, serials, rounds)
	require.Zero(t, ends.n.Load()+cl.Metrics().DialErrors+cl.Metrics().RequestErrors)

	k.Disconnect()
	_, err = p.Send(t.Context(), producer.Record{Topic: "orders"})
	require.NoError(t, err)
	require.Contains(t, fmt.Sprint(k.Needed()), "User:CN=app-5")
	require.NoError(t, p.Close())
}

// brokenConnections counts the connections to brokers that have ended.
type brokenConnections struct {
	client.NopObserver
	n atomic.Int64
}

func (b *brokenConnections) Disconnected(e client.DisconnectEvent) {
	if e.Broker >= 0 { // the client closes the connection to a seed itself
		b.n.Add(1)
	}
}
