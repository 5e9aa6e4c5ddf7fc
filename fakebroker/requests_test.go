package fakebroker_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/message"
)

// In real time, because the client's goroutine has to overtake the broker's.
func TestARequestIsCountedWhenItsClientHasTheAnswer(t *testing.T) {
	k := fakebroker.Start(t)
	cl, err := client.New(client.Cluster(k))
	require.NoError(t, err)
	defer cl.Close()
	for n := range int64(2000) {
		_, err := cl.Request(t.Context(), client.AnyBroker(), message.NewDescribeClusterRequest())
		require.NoError(t, err)
		require.Equal(t, n+1, k.Requests(wire.KeyDescribeCluster))
	}
}
