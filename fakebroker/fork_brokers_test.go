package fakebroker_test

import (
	"fmt"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// toLeader writes a record with acks=all.
func toLeader(t *testing.T, k *fakebroker.Cluster, topic string, partition int32, value string) error {
	id, err := k.AwaitLeader(t.Context(), topic, partition)
	require.NoError(t, err)
	return errcode.Code(produce(connectTo(t, k, k.Addrs()[id-1]), topic, partition, batch(t, value)).ErrorCode).Err()
}

func TestAForkOfThreeBrokersHasTheirLeaders(t *testing.T) {
	for name, copyOf := range map[string]func(*testing.T, *fakebroker.Cluster) *fakebroker.Cluster{
		"memory": func(t *testing.T, k *fakebroker.Cluster) *fakebroker.Cluster { return k.Fork(t) },
		"directories": func(t *testing.T, k *fakebroker.Cluster) *fakebroker.Cluster {
			return k.Fork(t, fakebroker.Dir(t.TempDir())).Fork(t)
		},
		"file": func(t *testing.T, k *fakebroker.Cluster) *fakebroker.Cluster {
			s, err := k.Snapshot(t.Context())
			require.NoError(t, err)
			file := filepath.Join(t.TempDir(), "three.tar.gz")
			require.NoError(t, s.Save(file))
			s, err = fakebroker.LoadSnapshot(file)
			require.NoError(t, err)
			_, err = fakebroker.New(fakebroker.From(s), fakebroker.Brokers(2))
			require.ErrorContains(t, err, "there are 2 brokers, but the copied data belongs to 3")
			return fakebroker.Start(t, fakebroker.From(s))
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				k := fakebroker.Start(t, fakebroker.Brokers(3), fakebroker.Topic("orders", 3))
				for p := range int32(3) {
					require.NoError(t, toLeader(t, k, "orders", p, "both"))
				}
				began := time.Now()
				fork := copyOf(t, k)
				require.Less(t, time.Since(began), 500*time.Millisecond, "no election and no session times out")
				for p := range int32(3) {
					require.Equal(t, k.Leader("orders", p), fork.Leader("orders", p))
					require.Equal(t, []int32{1, 2, 3}, fork.InSync("orders", p))
					require.Equal(t, []string{"both"}, texts(t, fork, "orders", p))
				}
				require.NoError(t, fork.Kill(t.Context(), fork.Leader("orders", 0)))
				time.Sleep(20 * time.Second)
				require.NoError(t, toLeader(t, fork, "orders", 0, "fork"))
				require.Equal(t, []string{"both", "fork"}, texts(t, fork, "orders", 0))
				require.Equal(t, []string{"both"}, texts(t, k, "orders", 0))
				require.Empty(t, k.Events())
			})
		})
	}
}

func TestAForkDuringAnOutageHasAllRecords(t *testing.T) {
	wiretest.LongTest(t)
	for is := fakebroker.Killed; is <= fakebroker.WrongClock; is++ {
		t.Run(is.String(), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				k := fakebroker.Start(t, fakebroker.Brokers(3), fakebroker.PowerCuts(), fakebroker.Topic("orders", 1))
				require.NoError(t, toLeader(t, k, "orders", 0, "book"))
				leader := k.Leader("orders", 0)
				outage := fakebroker.Schedule{{For: time.Second, Broker: leader, Is: is, Other: leader%3 + 1, By: time.Second}}
				wait := k.Play(t.Context(), outage)
				fork := k.Fork(t)
				require.NoError(t, wait())
				require.Equal(t, []string{"book"}, texts(t, fork, "orders", 0))
				require.NoError(t, fork.Play(t.Context(), outage)(), "a fork can have each outage, too")
			})
		})
	}
}

func TestAForkSendsClientsToItsOwnPorts(t *testing.T) {
	fork := fakebroker.Start(t, fakebroker.Brokers(3), fakebroker.Listen("127.0.0.1:0")).Fork(t)
	for _, addr := range fork.Addrs() {
		var named []string
		for _, b := range call[*message.MetadataResponse](connectTo(t, fork, addr), 12, message.NewMetadataRequest()).Brokers {
			named = append(named, fmt.Sprint(b.Host, ":", b.Port))
		}
		require.ElementsMatch(t, fork.Addrs(), named)
	}
}
