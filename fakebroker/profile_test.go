package fakebroker_test

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/sasl"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/internal/profile"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// releasesBetween are left out of the quick sample. Each lies between two releases that are in it.
var releasesBetween = []string{"2.2", "2.3", "2.6", "2.7", "3.0", "3.2", "3.3", "3.4", "3.6", "3.8", "4.1", "4.3"}

// underEveryProfile runs a test in virtual time on brokers with a login, once for each profile.
func underEveryProfile(t *testing.T, brokers int, test func(t *testing.T, name string, k *fakebroker.Cluster, cl *client.Client)) {
	leftOut := wiretest.Effort(t, releasesBetween, nil)
	for _, name := range append(profile.Names(), profile.NamesWithQuirks()...) {
		if slices.Contains(leftOut, name) {
			continue
		}
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				k := fakebroker.Start(t, fakebroker.Profile(name), fakebroker.Brokers(brokers), fakebroker.User("alice", "wonder"),
					fakebroker.Topic("in", 3), fakebroker.Topic("out", 1),
					fakebroker.Config("offsets.topic.num.partitions", "1"), fakebroker.Config("transaction.state.log.num.partitions", "1"))
				test(t, name, k, quietClient(t, k, client.SASL(sasl.Plain(sasl.User("alice", "wonder")))))
			})
		})
	}
}

func quietClient(t *testing.T, k *fakebroker.Cluster, opts ...client.Option) *client.Client {
	cl, err := client.New(append(opts, client.Cluster(k), client.Logger(slog.New(slog.DiscardHandler)))...)
	require.NoError(t, err)
	t.Cleanup(func() { _ = cl.Close() })
	return cl
}

// sendToEach writes one record to each of three partitions, and returns the values.
func sendToEach(t *testing.T, cl *client.Client, prefix string) (values []string) {
	p, err := producer.New(cl)
	require.NoError(t, err)
	defer p.Close()
	for i := range int32(3) {
		values = append(values, fmt.Sprint(prefix, i))
		_, err := p.Send(t.Context(), producer.Record{Topic: "in", Key: []byte("1"), Value: []byte(values[i])}.To(i))
		require.NoError(t, err)
	}
	return values
}

// runUntil is the README's consumer. It stops after n records, or after a minute.
func runUntil(t *testing.T, cl *client.Client, n int) (values []string) {
	c, err := consumer.New(cl, consumer.Group("billing"), consumer.Topics("in"), consumer.From(consumer.Earliest))
	require.NoError(t, err)
	ctx, stop := context.WithTimeout(t.Context(), time.Minute)
	defer stop()
	var mu sync.Mutex
	err = c.Run(ctx, func(_ context.Context, r consumer.Record) error {
		mu.Lock()
		defer mu.Unlock()
		if values = append(values, string(r.Value)); len(values) == n {
			stop()
		}
		return nil
	})
	require.NoError(t, c.Close(), "Run said: %v", err)
	return values
}

func TestProducerAndConsumerWorkUnderEveryProfile(t *testing.T) {
	underEveryProfile(t, 2, func(t *testing.T, _ string, k *fakebroker.Cluster, cl *client.Client) {
		require.ElementsMatch(t, sendToEach(t, cl, "a"), runUntil(t, cl, 3))

		// The new leader has replicated the record, and the group resumes after it.
		require.NoError(t, k.MoveLeader(t.Context(), "in", 0, k.Leader("in", 0)%2+1))
		require.ElementsMatch(t, sendToEach(t, cl, "b"), runUntil(t, cl, 3))
		stored, err := k.Records("in", 0, 0)
		require.NoError(t, err)
		require.Len(t, stored, 2)
	})
}

func TestPipeWorksOrSaysWhyUnderEveryProfile(t *testing.T) {
	underEveryProfile(t, 1, func(t *testing.T, name string, k *fakebroker.Cluster, cl *client.Client) {
		sendToEach(t, cl, "a")
		c, err := consumer.New(cl, consumer.Group("capitals"), consumer.Topics("in"), consumer.From(consumer.Earliest),
			consumer.Isolation(consumer.ReadCommitted))
		require.NoError(t, err)
		s, err := txn.New(t.Context(), cl, "capitals-1")
		require.NoError(t, err)
		ctx, stop := context.WithTimeout(t.Context(), time.Minute)
		defer stop()
		ended := make(chan error, 1)
		go func() {
			ended <- s.Pipe(ctx, c, func(ctx context.Context, tx *txn.Tx, r consumer.Record) error {
				out := r.Forward("out")
				out.Value = []byte(strings.ToUpper(string(r.Value)))
				return tx.Submit(ctx, out, nil)
			})
		}()
		switch {
		case name == "eventhubs", name == "eventhubs+quirks":
			err := <-ended
			require.ErrorIs(t, err, client.ErrUnsupportedVersion)
			require.ErrorContains(t, err, "the cluster has no transactions")
			require.ErrorContains(t, s.Do(ctx, func(ctx context.Context, tx *txn.Tx) error {
				_, err := tx.Send(ctx, producer.Record{Topic: "out"})
				return err
			}), "the cluster has no transactions")
		case slices.Contains([]string{"2.1", "2.2", "2.3", "2.4"}, name):
			require.ErrorContains(t, <-ended, "brokers from 2.5 on")
		default:
			out, err := consumer.New(cl, consumer.Topics("out"), consumer.From(consumer.Earliest), consumer.Isolation(consumer.ReadCommitted))
			require.NoError(t, err)
			var got []string
			for len(got) < 3 {
				records, err := out.Poll(ctx, 0)
				require.NoError(t, err)
				for _, r := range records {
					got = append(got, string(r.Value))
				}
			}
			require.ElementsMatch(t, []string{"A0", "A1", "A2"}, got)
			stop()
			<-ended
		}
	})
}

func TestAnUnknownProfileListsTheNames(t *testing.T) {
	_, err := fakebroker.New(fakebroker.Profile("3.9.1"))
	require.ErrorContains(t, err, `profile "3.9.1" is not known: use one of 2.1, 2.2,`)
	require.ErrorContains(t, err, "4.3, 4.4, eventhubs,")
}

func TestAProfileSetsTheFeatures(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		levels := func(k *fakebroker.Cluster) (all []int16) {
			cl := quietClient(t, k)
			_, err := cl.AwaitTopics(t.Context())
			require.NoError(t, err)
			for _, name := range []string{"metadata.version", "transaction.version", "group.version", "share.version"} {
				level, _, _ := cl.Feature(name)
				all = append(all, level)
			}
			return all
		}
		require.Equal(t, []int16{0, 0, 0, 0}, levels(fakebroker.Start(t, fakebroker.Profile("2.8"))))
		require.Equal(t, []int16{21, 0, 0, 0}, levels(fakebroker.Start(t, fakebroker.Profile("3.9"))))
		k := fakebroker.Start(t, fakebroker.Profile("4.1"), fakebroker.Feature("transaction.version", 1))
		require.Equal(t, []int16{27, 1, 1, 0}, levels(k))
		require.Equal(t, []int16{27, 1, 1, 0}, levels(k.Fork(t)))
		require.Equal(t, []int16{21, 0, 0, 0}, levels(k.Fork(t, fakebroker.Profile("3.9"))))

		_, err := fakebroker.New(fakebroker.Profile("3.9"), fakebroker.Feature("group.version", 1))
		require.ErrorContains(t, err, "profile 3.9 has feature group.version up to level 0, not 1")
	})
}
