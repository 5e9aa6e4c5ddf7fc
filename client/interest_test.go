package client_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// comesBack deletes a topic, and reports whether it exists an hour later.
func comesBack(t *testing.T, k *fakebroker.Cluster, topic string, meanwhile func()) bool {
	other, err := client.New(client.Cluster(k), client.AutoCreateTopics(false))
	require.NoError(t, err)
	defer other.Close()
	req := message.NewDeleteTopicsRequest()
	req.Topics, req.TimeoutMs = []message.DeleteTopicState{{Name: &topic}}, 1000
	_, err = other.Request(t.Context(), client.Controller(), req)
	require.NoError(t, err)
	meanwhile()
	time.Sleep(time.Hour)
	_, err = other.AwaitTopics(t.Context(), topic)
	return err == nil
}

func TestDeletedTopicStaysDeleted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Topic("orders", 3), fakebroker.Topic("bills", 3))
		c, err := client.New(client.Cluster(k))
		require.NoError(t, err)
		defer c.Close()
		_, err = c.AwaitTopics(t.Context(), "orders")
		require.NoError(t, err)
		seam.AddTopics(c, "bills")
		time.Sleep(time.Hour)
		require.False(t, comesBack(t, k, "orders", func() {}), "awaited once")
		require.False(t, comesBack(t, k, "bills", func() {
			_, err := c.AwaitTopics(t.Context(), "new") // is created, the others are not
			require.NoError(t, err)
		}), "followed by a role")
	})
}

func TestMissingTopicIsAskedForEverMoreRarely(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		peer, c := start(t, 1, nil)
		_, err := c.AwaitTopics(t.Context(), "ordres")
		require.ErrorIs(t, err, client.ErrUnknownTopic)
		before := len(peer.Requests(wire.KeyMetadata))
		time.Sleep(time.Hour)
		require.LessOrEqual(t, len(peer.Requests(wire.KeyMetadata))-before, 13, "nobody is interested any more")

		seam.AddTopics(c, "later") // without RemoveTopics, so it stays tracked
		before = len(peer.Requests(wire.KeyMetadata))
		time.Sleep(time.Hour)
		require.Less(t, len(peer.Requests(wire.KeyMetadata))-before, 100)
		peer.SetTopic("later", 0, 1)
		time.Sleep(5 * time.Minute)
		require.NotNil(t, c.Topology().Topic("later"))
	})
}

func TestNameThatIsTooLongHurtsNobodyElse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		peer, c := start(t, 1, nil)
		peer.SetTopic("orders", 0, 1)
		long := strings.Repeat("x", 1<<15)
		seam.AddTopics(c, long)
		_, err := c.AwaitTopics(t.Context(), long)
		require.ErrorIs(t, err, errcode.InvalidTopicException)
		require.ErrorContains(t, err, "32768 bytes, and Kafka allows 249")
		_, err = c.AwaitTopics(t.Context(), "orders")
		require.NoError(t, err)
	})
}
