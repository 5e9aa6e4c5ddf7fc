package fakebroker_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
)

func TestFirstTopicsMayHaveMorePartitionsThanOneRequest(t *testing.T) {
	k := fakebroker.Start(t, fakebroker.Topic("a", 5000), fakebroker.Topic("b", 5000))
	require.Equal(t, int32(1), k.Leader("b", 4999))
}
