package fakebroker_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/sasl"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// A producer continues when all SASL sessions expire. It fetches the password again and writes no duplicates.
func TestExpiredLoginsAreRenewed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Topic("orders", 1), fakebroker.User("alice", "secret"),
			fakebroker.AddListener(fakebroker.Listener{}), fakebroker.AddListener(fakebroker.Listener{Name: "INSIDE", Plain: true}))
		inside, err := k.DialContext(t.Context(), "tcp", k.ListenerAddr("INSIDE"))
		require.NoError(t, err)
		defer inside.Close()
		plain := &rawClient{t: t, conn: inside}
		call[*message.MetadataResponse](plain, 12, message.NewMetadataRequest())

		var logins atomic.Int32
		cl, err := client.New(client.Cluster(k), client.SASL(sasl.SCRAM256(func(ctx context.Context) (sasl.Credentials, error) {
			logins.Add(1)
			return sasl.User("alice", "secret")(ctx)
		})))
		require.NoError(t, err)
		p, err := producer.New(cl)
		require.NoError(t, err)
		send := func(i int) {
			_, err := p.Send(t.Context(), producer.Record{Topic: "orders", Value: fmt.Append(nil, i)})
			require.NoError(t, err)
		}
		send(0)
		send(1)
		before := logins.Load()
		k.ExpireLogins()
		require.Equal(t, before, logins.Load(), "a connection ends with its next request")
		send(2)
		require.Greater(t, logins.Load(), before)
		time.Sleep(10 * time.Second) // the connection for metadata logs in again, too
		before = logins.Load()
		send(3)
		require.Equal(t, before, logins.Load(), "the new login stays")
		call[*message.MetadataResponse](plain, 12, message.NewMetadataRequest())
		require.NoError(t, cl.Close())
		require.Equal(t, []string{"0", "1", "2", "3"}, texts(t, k, "orders", 0))
		require.NoError(t, k.Close())
	})
}

func TestQuotasOfTheSettings(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Quota(fakebroker.QuotaSpec{ClientID: "raw", ControllerMutationRate: 1}),
			fakebroker.Quota(fakebroker.QuotaSpec{User: "alice", ProducerByteRate: 1000, ConsumerByteRate: 2000}), fakebroker.Quota(fakebroker.QuotaSpec{RequestPercentage: 50}))
		c := connect(t, k)
		var all []string
		for _, e := range call[*message.DescribeClientQuotasResponse](c, 1, message.NewDescribeClientQuotasRequest()).Entries {
			name := "<default>"
			if e.Entity[0].EntityName != nil {
				name = *e.Entity[0].EntityName
			}
			for _, v := range e.Values {
				all = append(all, fmt.Sprintf("%s %s %s=%v", e.Entity[0].EntityType, name, v.Key, v.Value))
			}
		}
		require.ElementsMatch(t, []string{"client-id raw controller_mutation_rate=1", "user alice consumer_byte_rate=2000", "user alice producer_byte_rate=1000",
			"client-id <default> request_percentage=50"}, all)
		create := &message.CreateTopicsRequest{Topics: []message.CreatableTopic{{Name: "a", NumPartitions: 30, ReplicationFactor: 1}}}
		require.Zero(t, call[*message.CreateTopicsResponse](c, 7, create).Topics[0].ErrorCode)
		create.Topics[0].Name = "b"
		require.EqualValues(t, errcode.ThrottlingQuotaExceeded, call[*message.CreateTopicsResponse](c, 7, create).Topics[0].ErrorCode)
		require.NoError(t, k.Close())
	})
	_, err := fakebroker.New(fakebroker.Quota(fakebroker.QuotaSpec{ClientID: "billing"}))
	require.ErrorContains(t, err, "the quota of client.id billing has no rate")
	_, err = fakebroker.New(fakebroker.Quota(fakebroker.QuotaSpec{User: "alice", ClientID: "billing", ProducerByteRate: -1}))
	require.ErrorContains(t, err, "quota of user alice with client.id billing: INVALID_REQUEST")
}
