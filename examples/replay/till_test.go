package replay

import (
	"fmt"
	"math/rand/v2"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
)

func TestNoReceiptIsLost(t *testing.T) {
	if os.Getenv("OTTLA_SEED") == "" {
		t.Skip("the till loses receipts on purpose, for 'ottla test' to find: see the package")
	}
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Brokers(3), fakebroker.Topic("receipts", 1))
		cl, err := client.New(client.Cluster(k))
		require.NoError(t, err)
		defer cl.Close()
		till, err := NewTill(cl)
		require.NoError(t, err)

		k.Net().Delay(10*time.Millisecond, 2, 3) // these brokers are in other towns
		wait := k.Play(t.Context(), fakebroker.Schedule{{At: rand.N(time.Second), For: 20 * time.Second, Broker: k.Leader("receipts", 0), Is: fakebroker.Killed}})
		missing := map[string]bool{}
		for i := range 20 {
			_, err := till.Send(t.Context(), producer.Record{Topic: "receipts", Value: fmt.Append(nil, i)})
			require.NoError(t, err)
			missing[fmt.Sprint(i)] = true
			time.Sleep(rand.N(50 * time.Millisecond))
		}
		require.NoError(t, wait())

		records, err := k.Records("receipts", 0, 0)
		require.NoError(t, err)
		for _, r := range records {
			delete(missing, string(r.Value))
		}
		require.Empty(t, missing, "receipts that were acknowledged and are gone, after %q", k.Events())
	})
}
