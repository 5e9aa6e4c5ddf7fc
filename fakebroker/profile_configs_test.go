package fakebroker_test

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

func TestServicesRefuseTopicConfigs(t *testing.T) {
	for _, c := range []struct {
		profile, name, value string
		create, alter        error
	}{
		{"msk-serverless", "max.message.bytes", "8388608", nil, nil},
		{"msk-serverless", "max.message.bytes", "8388609", errcode.InvalidConfig, errcode.InvalidConfig},
		{"msk-serverless", "segment.bytes", "52428800", errcode.InvalidConfig, errcode.InvalidConfig},
		{"msk-serverless", "cleanup.policy", "compact", nil, errcode.InvalidConfig},
		{"redpanda", "delete.retention.ms", "-1", nil, nil},
		{"msk", "delete.retention.ms", "-1", errcode.InvalidConfig, errcode.InvalidConfig},
	} {
		synctest.Test(t, func(t *testing.T) {
			adm := admin.New(quietClient(t, fakebroker.Start(t, fakebroker.Profile(c.profile), fakebroker.Topic("in", 1))))
			_, err := adm.CreateTopics(t.Context(),
				admin.NewTopic{Name: "new", Partitions: 1, Configs: map[string]string{c.name: c.value}})
			require.ErrorIs(t, err, c.create, "%+v", c)
			_, err = adm.AlterConfigs(t.Context(),
				admin.ConfigChange{Resource: admin.TopicConfigs("in"), Name: c.name, Value: c.value})
			require.ErrorIs(t, err, c.alter, "%+v", c)
		})
	}
}

func TestServicesHaveTheirDefaults(t *testing.T) {
	for profile, retention := range map[string]string{"msk": "86400000", "redpanda": "-1"} {
		synctest.Test(t, func(t *testing.T) {
			k := fakebroker.Start(t, fakebroker.Profile(profile), fakebroker.Topic("in", 1))
			got := call[*message.MetadataResponse](connect(t, k), 12, &message.MetadataRequest{
				AllowAutoTopicCreation: true, Topics: []message.MetadataRequestTopic{{Name: new("new")}}})
			require.EqualValues(t, errcode.UnknownTopicOrPartition, got.Topics[0].ErrorCode, profile)
			rows, err := admin.New(quietClient(t, k)).DescribeConfigs(t.Context(), admin.TopicConfigs("in"))
			require.NoError(t, err)
			shown, _ := rows[0].Get("delete.retention.ms")
			require.Equal(t, retention, shown)
		})
	}
	synctest.Test(t, func(t *testing.T) {
		c := connect(t, fakebroker.Start(t, fakebroker.Profile("msk-serverless"), fakebroker.Topic("in", 1)))
		got := call[*message.ProduceResponse](c, 9, produceRequest("in", 0, -1, batch(t, strings.Repeat("x", 2<<20))))
		require.EqualValues(t, errcode.MessageTooLarge, got.Responses[0].PartitionResponses[0].ErrorCode)
	})
}

func TestTheProfilesOfSomeServicesCreateNoTopics(t *testing.T) {
	for name, creates := range map[string]bool{
		"msk": false, "msk-serverless": false, "msk-serverless+quirks": false, "confluent-cloud": false,
		"redpanda": false, "3.9": true,
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := connect(t, fakebroker.Start(t, fakebroker.Profile(name)))
				partitionsOf(c, "missing") // this request allows the creation
				synctest.Wait()
				require.Equal(t, creates, len(partitionsOf(c, "missing")) > 0)
			})
		})
	}
}
