package client_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/sasl"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// diagnose makes a client and diagnoses its first bootstrap server.
func diagnose(t *testing.T, k client.ClusterSource, opts ...client.Option) (client.Diagnosis, *client.OpError) {
	t.Helper()
	c, err := client.New(append([]client.Option{client.Cluster(k), client.Logger(nil)}, opts...)...)
	require.NoError(t, err)
	defer c.Close()
	d, err := c.Diagnose(t.Context(), -1)
	if err == nil {
		return d, nil
	}
	var op *client.OpError
	require.ErrorAs(t, err, &op)
	return d, op
}

func TestDiagnoseShowsEachStep(t *testing.T) {
	ca := fakebroker.NewAuthority()
	k := fakebroker.Start(t, fakebroker.TLS(ca.Server()), fakebroker.User("alice", "wonder"))
	secure := client.TLS(ca.Trust())
	d, err := diagnose(t, k, secure, client.SASL(sasl.SCRAM512(sasl.User("alice", "wonder"))))
	require.Nil(t, err)
	require.Equal(t, k.Addrs()[0], d.Addr)
	for _, took := range []time.Duration{d.Connect, d.Encrypt, d.Login, d.Metadata} {
		require.Positive(t, took)
	}
	require.Contains(t, d.TLS.PeerCertificates[0].DNSNames, "ottla-1")
	require.Equal(t, []string{"PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"}, d.Mechanisms)
	require.Equal(t, "alice", d.User)
	require.Equal(t, "4.4", d.Release)
	require.NotEmpty(t, d.ClusterID)
	require.Equal(t, []client.Node{{ID: 1, Host: "ottla-1", Port: 9092}}, d.Brokers)

	d, err = diagnose(t, k, secure, client.SASL(sasl.SCRAM512(sasl.User("alice", "canary"))))
	require.ErrorIs(t, err, errcode.SaslAuthenticationFailed)
	require.Contains(t, err.Hint, "check the password of alice")
	require.NotNil(t, d.TLS)
	require.NotEmpty(t, d.Mechanisms)
	require.Zero(t, d.Login)

	d, err = diagnose(t, k, secure)
	require.Contains(t, err.Hint, "wants a SASL login (PLAIN, SCRAM-SHA-256, SCRAM-SHA-512): set security.protocol=SASL_SSL (in Go: client.TLS and client.SASL)")
	require.Positive(t, d.Login)
	require.Empty(t, d.Brokers)

	d, err = diagnose(t, k)
	require.Contains(t, err.Hint, "security.protocol=SASL_SSL")
	require.Positive(t, d.Connect)
	require.Zero(t, d.Login)
}

func TestDiagnoseIsOneAttempt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t)
		c, err := client.New(client.Cluster(k), client.Logger(nil), client.SetupTimeout(5*time.Second, 5*time.Second))
		require.NoError(t, err)
		defer c.Close()
		_, err = c.Diagnose(t.Context(), 7)
		require.ErrorIs(t, err, client.ErrUnknownBroker)
		require.NoError(t, k.Stop(t.Context()))
		began := time.Now()
		_, err = c.Diagnose(t.Context(), -1)
		require.Error(t, err)
		require.Zero(t, time.Since(began))
		require.NoError(t, c.Close())
		_, err = c.Diagnose(t.Context(), -1)
		require.ErrorIs(t, err, client.ErrClosed)
		require.NoError(t, k.Close())
	})
}

// A program that cannot connect can say how far it came.
func ExampleClient_Diagnose() {
	k, err := fakebroker.New(fakebroker.User("alice", "wonder"))
	if err != nil {
		panic(err)
	}
	defer k.Close()
	c, err := client.New(client.Cluster(k), client.SASL(sasl.SCRAM512(sasl.User("alice", "secret"))), client.Logger(nil))
	if err != nil {
		panic(err)
	}
	defer c.Close()
	d, err := c.Diagnose(context.Background(), -1)
	fmt.Println(d.Connect > 0, d.Mechanisms)
	var op *client.OpError
	if errors.As(err, &op) {
		fmt.Println(op.Hint)
	}
	// Output:
	// true [PLAIN SCRAM-SHA-256 SCRAM-SHA-512]
	// check the password of alice (client.SASL or sasl.jaas.config), and that this user exists for SCRAM-SHA-512
}
