package client_test

import (
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

func TestAnUpdateIsPartialOnlyIfNothingElseHasChanged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		peer := wiretest.NewCluster(2, func(*wiretest.Request) message.Response { return nil })
		defer peer.Close()
		cl, err := client.New(client.Cluster(peer))
		require.NoError(t, err)
		defer cl.Close()
		var names []string
		add := func() (changed []string, partial bool) {
			name := fmt.Sprint("topic-", len(names))
			names = append(names, name)
			peer.SetTopic(name, 0, 1)
			seam.AddTopics(cl, name)
			synctest.Wait()
			return seam.PartialUpdate(cl.Topology())
		}
		for range 80 {
			add()
		}
		before := cl.Topology()
		changed, partial := add()
		require.True(t, partial)
		require.Equal(t, names[80:], changed)
		require.Len(t, before.Topics(), 80, "a topology is immutable")

		seam.RemoveTopics(cl, names[0])
		_, partial = add()
		require.False(t, partial, "a topic is gone")
		require.Nil(t, cl.Topology().Topic(names[0]))
		require.Nil(t, cl.Topology().TopicByID(wiretest.TopicID(names[0])))
		require.Len(t, cl.Topology().Topics(), 81)

		peer.Move(2, "elsewhere:9092")
		_, partial = add()
		require.False(t, partial, "a broker has changed")

		_, partial = add()
		require.True(t, partial)
		seam.LearnLeaders(cl, []seam.LeaderHint{{TopicID: wiretest.TopicID(names[1]), Leader: 2, Epoch: 1}}, nil)
		_, partial = seam.PartialUpdate(cl.Topology())
		require.False(t, partial, "a leader has moved")
		require.Same(t, cl.Topology().Topic(names[1]), cl.Topology().TopicByID(wiretest.TopicID(names[1])))
	})
}
