package main

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/producer"
)

func TestConsumeTakesNoRecordsFromARunningService(t *testing.T) {
	for flag, group := range map[string]consumer.Option{"-g": consumer.Group("billing"), "--share-group": consumer.ShareGroup("billing")} {
		inBubble(t, func(t *testing.T, v virtual) {
			cl, err := client.New(client.Cluster(v.k))
			require.NoError(t, err)
			defer cl.Close()
			service, err := consumer.New(cl, group, consumer.Topics("orders"))
			require.NoError(t, err)
			defer service.Close()
			ctx, stop := context.WithCancel(t.Context())
			var running sync.WaitGroup
			defer running.Wait()
			defer stop()
			running.Go(func() {
				_ = service.Run(ctx, func(context.Context, consumer.Record) error { return nil }, consumer.DeadLettersPerMinute(10))
			})
			time.Sleep(10 * time.Second)

			command := "consume orders " + flag + " billing"
			v.refuses("", command, "--join")
			require.Equal(t, cli.ExitInterrupted, v.within(10*time.Second, "", command+" --join").code)
		}, fakebroker.Topic("orders", 2))
	}
}

func TestTwoTerminalsShareAGroup(t *testing.T) {
	file := fileWith(t, "client.id=billing-service\n")
	for _, flag := range []string{"-g", "--share-group"} {
		inBubble(t, func(t *testing.T, v virtual) {
			command := "consume orders " + flag + " demo --command-config " + file
			first := make(chan outcome)
			go func() { first <- v.within(time.Minute, "", command) }()
			time.Sleep(10 * time.Second)
			second := v.within(10*time.Second, "", command)
			require.Equal(t, []int{cli.ExitInterrupted, cli.ExitInterrupted}, []int{(<-first).code, second.code}, second.errs)
			require.Contains(t, second.errs, "has 1 member")
		}, fakebroker.Topic("orders", 2))
	}
}

func TestProduceDoesNotFenceTheOwnerOfAPropertiesFile(t *testing.T) {
	command := "produce orders --command-config " + fileWith(t, "transactional.id=checkout\n")
	inBubble(t, func(t *testing.T, v virtual) {
		tx := v.begin("checkout", producer.Record{Topic: "orders", Value: []byte("service")})
		o := v.within(time.Minute, "a\n", command)
		require.Equal(t, cli.ExitUsage, o.code)
		require.Contains(t, o.errs, "--txn-id")
		v.must("b\n", command+" --txn-id mine")
		require.NoError(t, tx.Commit(t.Context()))
		require.Equal(t, "service\nb\n", v.must("", "consume orders -e").out)
	}, fakebroker.Topic("orders", 1))
}
