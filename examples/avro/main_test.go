//go:build explore || examples

package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/serde"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/registry"
	"github.com/ottla-kafka/ottla/producer"
)

func TestAnOrderOfTheFirstVersionGetsTheDefault(t *testing.T) {
	k := fakebroker.Start(t)
	reg := registry.Start(t, k)
	schemas, err := serde.NewRegistry(serde.URL(reg.URL))
	require.NoError(t, err)
	first, err := schemas.Register(t.Context(), topic+"-value",
		serde.Schema{Text: `{"type":"record","name":"Order","fields":[{"name":"item","type":"string"},{"name":"cents","type":"int"}]}`})
	require.NoError(t, err)
	cl, err := client.New(client.Cluster(k))
	require.NoError(t, err)
	defer cl.Close()
	p, err := producer.New(cl)
	require.NoError(t, err)
	_, err = p.Send(t.Context(), producer.Record{Topic: topic, Key: []byte("ann"), Value: []byte{0, 0, 0, 0, byte(first.ID), 2 * 3, 'p', 'e', 'n', 2 * 50}})
	require.NoError(t, err)

	var out strings.Builder
	require.NoError(t, run(t.Context(), client.Cluster(k), reg.URL, &out))
	require.Equal(t, "{Item:pen Cents:50 Currency:EUR}\n{Item:book Cents:1999 Currency:USD}\n", out.String())
}
