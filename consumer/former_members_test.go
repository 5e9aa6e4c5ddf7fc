package consumer_test

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
)

// Package txn tests the restarts, for each way to read.
func TestRemoveFormerMembersNeedsAClientIDAndAGroup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Topic("orders", 1))
		open := func(id string, opts ...consumer.Option) (*consumer.Consumer, error) {
			cl, err := client.New(client.Cluster(k), client.ClientID(id), client.Logger(nil))
			require.NoError(t, err)
			t.Cleanup(func() { require.NoError(t, cl.Close()) })
			return consumer.New(cl, append(opts, consumer.Topics("orders"), consumer.RemoveFormerMembers())...)
		}

		for _, id := range []string{"", client.DefaultConfig().ClientID} {
			_, err := open(id, consumer.Group("g"))
			require.ErrorAs(t, err, new(*client.FieldError))
			require.ErrorContains(t, err, "set client.ClientID")
		}
		_, err := open("pod", consumer.ShareGroup("g"))
		require.ErrorContains(t, err, "RemoveFormerMembers")

		c, err := open("pod")
		require.NoError(t, err)
		cfg := c.Config()
		require.Contains(t, strings.Join(cfg.Lint(), "\n"), "RemoveFormerMembers is for members of a group")
	})
}
