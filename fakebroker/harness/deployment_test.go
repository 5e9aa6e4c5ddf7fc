package harness_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/harness"
	"github.com/ottla-kafka/ottla/fakebroker/internal/days"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// deployed calls run with the settings of "A Deployment" in production.md.
func deployed(k client.ClusterSource, run func(*consumer.Consumer) error) error {
	cl, err := client.New(client.Cluster(k), client.ClientID("pod"), client.CloseTimeout(4*time.Second), client.Logger(nil))
	if err != nil {
		return err
	}
	defer cl.Close()
	c, err := consumer.New(cl, consumer.Group("billing"), consumer.Topics("in"), consumer.From(consumer.Earliest),
		consumer.Isolation(consumer.ReadCommitted), consumer.RemoveFormerMembers())
	if err != nil {
		return err
	}
	return run(c)
}

func deployedPipeline(ctx context.Context, k *fakebroker.Cluster) error {
	return deployed(k, func(c *consumer.Consumer) error {
		s, err := txn.New(ctx, c.Client(), "pod", txn.TransactionTimeout(35*time.Second))
		if err != nil {
			return err
		}
		return s.Transform(ctx, c, func(_ context.Context, r consumer.Record) ([]producer.Record, error) {
			return []producer.Record{r.Forward("out")}, nil
		})
	})
}

func seededForDeployment(t *testing.T) *fakebroker.Cluster {
	k := fakebroker.Start(t, days.IdleCheaply, fakebroker.Topic("in", 2), fakebroker.Topic("out", 2))
	cl, err := client.New(client.Cluster(k))
	require.NoError(t, err)
	write(cl, "in", "a", "b", "c")
	require.NoError(t, cl.Close())
	return k
}

func TestADeploymentPassesEveryCrash(t *testing.T) {
	points := harness.Points(wiretest.Effort(t, 12, 0))
	harness.EveryCrash(t, seededForDeployment(t), deployedPipeline, "in", "out", harness.Group("billing"), points)
}

// The members of all bubbles are in one list, which RemoveFormerMembers reads.
func TestADeploymentRunsInParallelBubbles(t *testing.T) {
	seeded := seededForDeployment(t)
	const bubbles = 8
	joined, over := make(chan struct{}, bubbles), make(chan struct{})
	for i := range bubbles {
		go t.Run(fmt.Sprint(i), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				k := seeded.Fork(t)
				ctx, stop := context.WithTimeout(t.Context(), time.Minute)
				var pipeline sync.WaitGroup
				pipeline.Go(func() { _ = deployedPipeline(ctx, k) })
				defer pipeline.Wait()
				defer stop()
				defer func() { joined <- struct{}{}; <-over }() // its member stays while the others join
				require.NoError(t, k.AwaitCommitted(ctx, "billing", "in"))
			})
			joined <- struct{}{}
		})
	}

	for range bubbles {
		<-joined
	}
	close(over)
	for range bubbles {
		<-joined
	}
}

// The goroutines of a killed process cannot be killed. Its member lives on here while it waits for a call.
func TestAKilledProcessIsAFormerOne(t *testing.T) {
	service := &days.Service{Topics: []string{"in"}, Coordinated: true, Foreign: true,
		Message: func(r *days.Record) producer.Record { return producer.Record{Topic: "in", Value: []byte(r.ID)} },
		Run: func(ctx context.Context, p *days.Process) error {
			return deployed(p, func(c *consumer.Consumer) error {
				return c.Run(ctx, func(_ context.Context, r consumer.Record) error {
					p.Done(string(r.Value))
					if p.Killed() {
						time.Sleep(time.Minute)
					}
					return nil
				}, consumer.GracePeriod(25*time.Second))
			})
		}}
	synctest.Test(t, func(t *testing.T) {
		r := days.New(t, days.OfCluster[len(days.OfCluster)-1], service)
		require.Equal(t, "service_killed", r.Day.Name)
		r.Live(days.Unfinished)

		g, err := r.Cluster.Group(t.Context(), "billing")
		require.NoError(t, err)
		require.Len(t, r.Processes, 2)
		require.False(t, fakebroker.GroupSaw(fakebroker.CauseSessionTimeout)(g), "%+v", g.History)
	})
}
