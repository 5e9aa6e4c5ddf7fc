package main

import (
	"context"
	"io"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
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

func TestConsumeTakesNoBacklogFromAStoppedService(t *testing.T) {
	inBubble(t, func(t *testing.T, v virtual) {
		v.must("a\nb\nc\nd\n", "produce orders")
		v.must("e\n", "produce refunds")
		v.must("", "groups reset-offsets billing --topic orders --to-offset 1 -y")
		v.refuses("", "consume orders -g billing -e", "--join")
		v.refuses("", "consume refunds -g billing -e", "--join") // the service may not have committed there yet
		require.Equal(t, []string{"orders-0@1 "}, v.commits("billing"))

		require.Equal(t, "b\n", v.must("", "consume orders -g billing -e -n 1 --join").out)
		require.Equal(t, []string{"orders-0@2 "}, v.commits("billing"))
		v.refuses("", "consume orders -g billing -e", "--join")

		joined := make(chan outcome)
		go func() { joined <- v.within(time.Minute, "", "consume orders -g billing --join") }()
		time.Sleep(10 * time.Second)
		second := v.within(10*time.Second, "", "consume orders -g billing")
		require.Equal(t, "c\nd\n", (<-joined).out)
		require.Equal(t, cli.ExitFailed, second.code, "a terminal with --join does not make the group the command's")
	}, fakebroker.Topic("orders", 1), fakebroker.Topic("refunds", 1))
}

func TestConsumeRefusesAGroupWhoseOffsetsItCannotRead(t *testing.T) {
	inBubble(t, func(t *testing.T, v virtual) {
		v.must("a\nb\n", "produce orders")
		v.must("", "groups reset-offsets billing --topic orders --to-offset 1 -y")
		v.k.Inject(fault.On(wire.KeyOffsetFetch).Times(1).Error(errcode.UnknownServerError))
		v.refuses("", "consume orders -g billing -e", "UNKNOWN_SERVER_ERROR")
		require.Equal(t, []string{"orders-0@1 "}, v.commits("billing"))
	}, fakebroker.Topic("orders", 1))
}

// failingWriter is a pipe whose reader leaves after some writes.
type failingWriter struct{ left int }

func (w *failingWriter) Write(b []byte) (int, error) {
	w.left--
	if w.left < 0 {
		return 0, io.ErrClosedPipe
	}
	return len(b), nil
}

func TestConsumeContinuesItsOwnGroupAfterEveryEnd(t *testing.T) {
	for _, protocol := range []string{"classic", "consumer"} {
		inBubble(t, func(t *testing.T, v virtual) {
			command := "consume orders -g demo -X group.protocol=" + protocol
			require.Equal(t, cli.ExitInterrupted, v.within(10*time.Second, "", command).code) // it commits only its start
			v.must(strings.Repeat("a\n", 2000), "produce orders")
			v.must("", command+" -n 1")
			v.must("", command+" -n 1 --join")
			require.Equal(t, cli.ExitFailed, v.with(time.Minute, command, cli.Streams{Out: &failingWriter{1}, Err: io.Discard}))
			require.NotEmpty(t, v.must("", command+" -e").out)

			first := make(chan outcome)
			go func() { first <- v.within(30*time.Second, "", command) }()
			v.must("b\n", "produce orders")
			time.Sleep(10 * time.Second)
			v.within(time.Minute, "", command)
			require.Equal(t, "b\n", (<-first).out)
			require.Empty(t, v.must("", command+" -e").out)
			require.Equal(t, "orders,0,2001\n", v.must("", "groups offsets demo").out)
		}, fakebroker.Topic("orders", 1))
	}
}

// The metadata is a sample of stored data.
func TestTheStoredMarkOfConsumeIsRead(t *testing.T) {
	k := startBroker(t, fakebroker.Topic("orders", 1))
	line(t, "a\nb\nc\n", "produce orders")
	cl, err := client.New(client.Cluster(k.Cluster))
	require.NoError(t, err)
	defer cl.Close()
	stored := map[admin.TopicPartition]admin.NewOffset{{Topic: "orders"}: {Offset: 1, Metadata: "ottla-consume"}}
	_, err = admin.New(cl).AlterGroupOffsets(t.Context(), "demo", stored)
	require.NoError(t, err)

	require.Equal(t, "b\nc\n", printed(t, "consume orders -g demo -e"))
	offsets, err := admin.New(cl).ListGroupOffsets(t.Context(), "demo")
	require.NoError(t, err)
	require.Equal(t, []admin.GroupOffset{{TopicPartition: admin.TopicPartition{Topic: "orders"}, Offset: 3, Metadata: "ottla-consume"}}, offsets)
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

func TestATerminalThatOnlyLooksDoesNotMakeAGroupTheCommands(t *testing.T) {
	inBubble(t, func(t *testing.T, v virtual) {
		v.must("a\nb\n", "produce orders")
		v.must("", "groups reset-offsets billing --topic orders --to-offset 1 -y")
		looked := make(chan outcome)
		go func() { looked <- v.within(time.Minute, "", "consume orders -g billing -X enable.auto.commit=false") }()
		time.Sleep(10 * time.Second)
		second := v.within(10*time.Second, "", "consume orders -g billing")
		<-looked
		require.Equal(t, cli.ExitFailed, second.code)
		require.Equal(t, []string{"orders-0@1 "}, v.commits("billing"))
	}, fakebroker.Topic("orders", 1))
}
