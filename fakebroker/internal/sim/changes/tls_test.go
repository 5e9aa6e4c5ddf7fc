package changes

import (
	"context"
	"crypto/tls"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// withTLS runs a test on three brokers. Those for whose host untrusted is true show a certificate of another authority.
func withTLS(t *testing.T, f func(w *world, ca *fakebroker.Authority, distrust func(untrusted func(host string) bool))) {
	var current atomic.Pointer[func(string) bool]
	var good, bad *tls.Config
	server := &tls.Config{GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		if untrusted := current.Load(); untrusted != nil && (*untrusted)(hello.ServerName) {
			return bad, nil
		}
		return good, nil
	}}
	inWorld(t, append(threeBrokers, fakebroker.TLS(server), fakebroker.Topic("out", 1)), func(w *world) {
		ca := fakebroker.NewAuthority()
		good, bad = ca.Server(), fakebroker.NewAuthority().Server()
		f(w, ca, func(untrusted func(string) bool) {
			current.Store(&untrusted)
			w.k.Disconnect()
		})
	})
}

// trusting is the TLS of a client. These tests make thousands of handshakes, so it offers only the cheapest key exchange.
func trusting(ca *fakebroker.Authority) client.Option {
	config := ca.Trust()
	config.CurvePreferences = []tls.CurveID{tls.CurveP256}
	return client.TLS(config)
}

// tlsClient returns a client that trusts ca. In the quick sample it repeats a failed handshake less often.
func (w *world) tlsClient(ca *fakebroker.Authority) *client.Client {
	seldom := client.ReconnectBackoff(50*time.Millisecond, 4*time.Second)
	opts := wiretest.Effort(w, []client.Option{seldom}, nil)
	return w.client(append(opts, trusting(ca))...)
}

func all(string) bool  { return true }
func none(string) bool { return false }

func (w *world) pipe(cl *client.Client) <-chan error {
	s, err := txn.New(w.ctx, cl, "pipe")
	require.NoError(w, err)
	c, err := consumer.New(cl, consumer.Group("pipe"), consumer.Topics("t"), consumer.From(consumer.Earliest),
		consumer.Isolation(consumer.ReadCommitted))
	require.NoError(w, err)
	ended := make(chan error, 1)
	go func() {
		ended <- s.Pipe(w.ctx, c, func(ctx context.Context, tx *txn.Tx, r consumer.Record) error {
			return tx.Submit(ctx, producer.Record{Topic: "out", Value: r.Value}, nil)
		})
	}()
	return ended
}

func TestNewAuthorityIsAWaitForTwoMinutes(t *testing.T) {
	wiretest.LongTest(t)
	withTLS(t, func(w *world, ca *fakebroker.Authority, distrust func(func(string) bool)) {
		cl := w.tlsClient(ca)
		p := w.producer(cl)
		_, run := w.run(cl)
		pipe := w.pipe(cl)
		w.sendToAll(p, "before")
		time.Sleep(10 * time.Second)

		distrust(all)
		time.AfterFunc(20*time.Second, func() {
			require.Equal(w, "tls", cl.Metrics().Waits[0].Cause)
			require.Len(w, w.stored(w.k, 0), 1, "the certificate was not accepted")
			distrust(none)
		})
		w.sendToAll(p, "during")
		require.NoError(w, w.k.AwaitCommitted(w.within(30*time.Second), "pipe", "t"))
		time.Sleep(5 * time.Second)
		require.Equal(w, 3, w.count("during"))
		require.Contains(w, w.log(), "not signed by an authority trusted here")

		distrust(all)
		took := timed(func() {
			require.ErrorIs(w, <-run, client.ErrTLS)
			require.ErrorIs(w, <-pipe, client.ErrTLS)
		})
		require.InDelta(w, 130, took.Seconds(), 10)
	})
}

func TestOneBadCertificateEndsNothing(t *testing.T) {
	withTLS(t, func(w *world, ca *fakebroker.Authority, distrust func(func(string) bool)) {
		cl := w.tlsClient(ca)
		_, run := w.run(cl)
		time.Sleep(10 * time.Second)
		require.NoError(w, w.k.MoveLeader(w.ctx, "__consumer_offsets", 0, 2))
		distrust(func(host string) bool { return host == cl.Topology().Brokers[2].Host })
		time.Sleep(wiretest.Effort(w, 3*time.Minute, 5*time.Minute)) // a client gives up after two
		require.Empty(w, run)
		require.Contains(w, w.log(), "cause=tls")
	})
}

func TestUntrustedCertificateFailsANewClientAtOnce(t *testing.T) {
	withTLS(t, func(w *world, ca *fakebroker.Authority, distrust func(func(string) bool)) {
		distrust(all)
		p := w.producer(w.tlsClient(ca))
		require.Less(w, timed(func() { require.ErrorIs(w, w.send(p, 0, "", time.Minute), client.ErrTLS) }), time.Second)
	})
}

func TestTLSWithoutAConfigUsesTheProperties(t *testing.T) {
	withTLS(t, func(w *world, ca *fakebroker.Authority, _ func(func(string) bool)) {
		file := filepath.Join(w.TempDir(), "ca.pem")
		require.NoError(w, os.WriteFile(file, ca.PEM(), 0o600))
		trust := client.Properties(map[string]string{"ssl.ca.location": file})
		require.NoError(w, w.client(client.TLS(nil), trust).Health(w.ctx).Err)
		require.NoError(w, w.client(trust, client.TLS(nil)).Health(w.ctx).Err)
		require.ErrorIs(w, w.client(client.TLS(nil)).Health(w.ctx).Err, client.ErrTLS)
	})
}

func TestRecordsAndSessionsOutlastTwoMinutes(t *testing.T) {
	withTLS(t, func(w *world, ca *fakebroker.Authority, distrust func(func(string) bool)) {
		cl := w.tlsClient(ca)
		p := w.producer(cl, producer.DeliveryTimeout(10*time.Minute))
		s, err := txn.New(w.ctx, cl, "web")
		require.NoError(w, err)
		pay := func() error {
			return s.Do(w.within(10*time.Second), func(ctx context.Context, tx *txn.Tx) error {
				return tx.Submit(ctx, producer.Record{Topic: "out"}, nil)
			})
		}
		w.sendToAll(p, "before")
		require.NoError(w, pay())

		distrust(all)
		time.AfterFunc(3*time.Minute, func() { distrust(none) })
		require.Error(w, pay())
		require.NoError(w, w.send(p, 0, "during", 5*time.Minute))
		time.Sleep(10 * time.Second)
		require.NoError(w, pay())
	})
}

func TestAPipeThatIsInATransactionEndsToo(t *testing.T) {
	withTLS(t, func(w *world, ca *fakebroker.Authority, distrust func(func(string) bool)) {
		cl := w.tlsClient(ca)
		pipe := w.pipe(cl)
		time.Sleep(10 * time.Second)
		w.k.Inject(fault.Produce().Topic("out").Delay(10 * time.Second))
		w.sendToAll(w.producer(cl), "before")
		time.Sleep(time.Second)

		distrust(all)
		select {
		case err := <-pipe:
			require.ErrorIs(w, err, client.ErrTLS)
		case <-time.After(150 * time.Second):
			w.Fatal("the pipe has not ended")
		}
	})
}
