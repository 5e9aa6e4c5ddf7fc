package fakebroker_test

import (
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
)

func TestListenIsRefusedInsideABubble(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, brokers := range []int{1, 3} {
			_, err := fakebroker.New(fakebroker.Brokers(brokers), fakebroker.Listen("127.0.0.1:0"))
			require.ErrorContains(t, err, "inside a testing/synctest bubble")
			require.ErrorContains(t, err, "k.DialContext")
		}
	})
}
