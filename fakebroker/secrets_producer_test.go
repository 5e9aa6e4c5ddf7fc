//go:build !race

package fakebroker_test

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/sasl"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
)

// Package fmt reads the fields of the producer and its client without their locks, which the race detector reports.
func TestAPrintedProducerShowsNoSecret(t *testing.T) {
	t.Parallel()
	ca := fakebroker.NewAuthority()
	k := fakebroker.Start(t, fakebroker.AddListener(fakebroker.Listener{TLS: ca.Server()}), fakebroker.User("alice", canary),
		fakebroker.Topic("orders", 1))
	cl, err := client.New(client.Cluster(k), client.SASL(sasl.SCRAM512(sasl.User("alice", canary))), client.TLS(ca.Trust()))
	require.NoError(t, err)
	p, err := producer.New(cl)
	require.NoError(t, err)
	_, err = p.Send(t.Context(), producer.Record{Topic: "orders", Key: []byte(canary), Value: []byte(canary)})
	require.NoError(t, err)
	_, err = p.Send(t.Context(), producer.Record{Topic: "orders", Value: bytes.Repeat([]byte(canary), 1<<20)})
	require.Error(t, err, "too large")
	require.NoError(t, p.Close())
	cl.Close()

	var h heard
	h.say(p)
	h.silent(t)
}
