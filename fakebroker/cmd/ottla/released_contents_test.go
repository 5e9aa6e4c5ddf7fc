package main

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/wire/message"
)

// sampleContents lists what a cluster holds, one fact a line. The first word of a line is its kind.
// Samples store these lines, so never change the form of a kind. Add a new kind instead.
type sampleContents []string

func (c *sampleContents) add(format string, args ...any) {
	*c = append(*c, fmt.Sprintf(format, args...))
}

func (c sampleContents) text() []byte {
	return []byte(strings.Join(slices.Sorted(slices.Values(c)), "\n") + "\n")
}

// addData adds what fillSample writes. Leaders and in-sync replicas are left out, since a restart changes them.
func (c *sampleContents) addData(t *testing.T, k *fakebroker.Cluster, cl *client.Client) {
	ctx, a := t.Context(), admin.New(cl)
	cluster, err := a.DescribeCluster(ctx)
	require.NoError(t, err)
	c.add("cluster %s brokers=%d", cluster.ID, len(cluster.Brokers))
	topics, err := a.ListTopics(ctx)
	require.NoError(t, err)
	resources := []admin.Resource{admin.AllBrokersConfigs(), admin.BrokerConfigs(1)}
	for _, topic := range topics {
		resources = append(resources, admin.TopicConfigs(topic.Name))
		for _, p := range topic.Partitions {
			c.add("partition %s-%d id=%x replicas=%v", topic.Name, p.ID, topic.ID[:], p.Replicas)
			if !topic.Internal {
				c.addLog(t, k, cl, topic, p.ID)
			}
		}
	}
	c.addConfigs(t, a, "config", resources...)

	transactions, err := a.DescribeTransactions(ctx, "committed", "aborted", "open")
	require.NoError(t, err)
	for _, x := range transactions {
		var partitions []string
		for _, p := range x.Partitions {
			partitions = append(partitions, fmt.Sprintf("%s-%d", p.Topic, p.Partition))
		}
		slices.Sort(partitions)
		c.add("transaction %s %s producer=%d epoch=%d timeout=%s start=%d partitions=%v",
			x.ID, x.State, x.ProducerID, x.ProducerEpoch, x.Timeout, x.Start.UnixMilli(), partitions)
	}
	groups, err := a.ListGroups(ctx, admin.GroupFilter{})
	require.NoError(t, err)
	for _, listed := range groups {
		g, err := k.Group(ctx, listed.ID)
		require.NoError(t, err)
		c.add("group %s type=%s protocol=%q generation=%d", g.ID, g.Type, g.ProtocolType, g.Generation)
		for _, o := range g.Offsets {
			c.add("offset %s %s-%d at=%d epoch=%d metadata=%q time=%d",
				g.ID, o.Topic, o.Partition, o.Offset, o.LeaderEpoch, o.Metadata, o.CommittedAt.UnixMilli())
		}
	}
}

func (c *sampleContents) addConfigs(t *testing.T, a *admin.Admin, kind string, resources ...admin.Resource) {
	all, err := a.DescribeConfigs(t.Context(), resources...)
	require.NoError(t, err)
	for _, r := range all {
		for _, e := range r.Entries {
			source := e.Source.String()
			inherited := strings.Contains(source, "BROKER") && r.Resource.Type != admin.BrokerResource
			if strings.HasPrefix(source, "DYNAMIC") && !inherited && e.Value != nil {
				c.add("%s type=%d %q %s=%s", kind, r.Resource.Type, r.Resource.Name, e.Name, *e.Value)
			}
		}
	}
}

// addLog adds the records and producers of a partition, and the response to a fetch with read_committed.
func (c *sampleContents) addLog(t *testing.T, k *fakebroker.Cluster, cl *client.Client, topic admin.Topic, p int32) {
	name := fmt.Sprintf("%s-%d", topic.Name, p)
	o, err := k.Offsets(topic.Name, p)
	require.NoError(t, err)
	c.add("log %s start=%d stable=%d watermark=%d end=%d", name, o.LogStart, o.LastStable, o.HighWatermark, o.LogEnd)
	records, err := k.Records(topic.Name, p, o.LogStart)
	require.NoError(t, err)
	for _, r := range records {
		headers := ""
		for key, value := range r.Headers.All() {
			headers += fmt.Sprintf(" %s=%s", key, quotedOrNull(value))
		}
		c.add("record %s@%d time=%d key=%s value=%s%s",
			name, r.Offset, r.Timestamp, quotedOrNull(r.Key), quotedOrNull(r.Value), headers)
	}
	partition := admin.TopicPartition{Topic: topic.Name, Partition: p}
	producers, err := admin.New(cl).DescribeProducers(t.Context(), partition)
	require.NoError(t, err)
	for _, s := range producers[0].Producers {
		c.add("producer %s id=%d epoch=%d sequence=%d time=%d open=%d",
			name, s.ID, s.Epoch, s.LastSequence, s.LastTimestamp.UnixMilli(), s.TxnStart)
	}

	var from message.FetchRequestFetchPartition
	from.SetDefaults()
	from.Partition, from.FetchOffset, from.PartitionMaxBytes = p, o.LogStart, 1<<20
	fetch := message.NewFetchRequest()
	fetch.IsolationLevel = 1
	fetch.Topics = []message.FetchRequestFetchTopic{
		{Topic: topic.Name, TopicId: topic.ID, Partitions: []message.FetchRequestFetchPartition{from}}}
	response, err := cl.Request(t.Context(), client.LeaderOf(topic.Name, p), fetch)
	require.NoError(t, err)
	got := response.(*message.FetchResponse).Responses[0].Partitions[0]
	require.Zero(t, got.ErrorCode, name)
	c.add("batches %s sha256=%x", name, sha256.Sum256(got.Records))
	for _, x := range got.AbortedTransactions {
		c.add("aborted %s producer=%d first=%d", name, x.ProducerId, x.FirstOffset)
	}
}

func quotedOrNull(b []byte) string {
	if b == nil {
		return "null"
	}
	return fmt.Sprintf("%q", b)
}
