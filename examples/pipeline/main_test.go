//go:build explore || examples

package main

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
)

// Two runs with the same id, one after the other: the second goes on where the first stopped.
func TestPipelineGoesOnWhereItStopped(t *testing.T) {
	ctx, end := context.WithTimeout(t.Context(), time.Minute)
	defer end()
	k := fakebroker.Start(t, fakebroker.Topic("in", 1), fakebroker.Topic("out", 1))
	cl, err := client.New(client.Cluster(k))
	require.NoError(t, err)
	defer cl.Close()
	p, err := producer.New(cl)
	require.NoError(t, err)
	defer p.Close()
	c, err := consumer.New(cl, consumer.Topics("out"), consumer.From(consumer.Earliest))
	require.NoError(t, err)
	defer c.Close()

	var got, want []string
	for round := range 2 {
		for i := range 10 {
			_, err := p.Send(ctx, producer.Record{Topic: "in", Value: fmt.Appendf(nil, "line %d of %d", i, round)})
			require.NoError(t, err)
			want = append(want, fmt.Sprintf("LINE %d OF %d", i, round))
		}
		running, stop := context.WithCancel(ctx)
		ended := make(chan error, 1)
		go func() { ended <- capitals(running, cl) }()
		for len(got) < len(want) {
			rs, err := c.Poll(ctx, 0)
			require.NoError(t, err)
			for _, r := range rs {
				got = append(got, string(r.Value))
			}
		}
		stop()
		require.NoError(t, <-ended)
	}
	require.Equal(t, want, got)
}

// Retention would delete an output with the input's timestamp at once, and an empty value would not delete its key.
func TestAnOldTombstoneBecomesANewOne(t *testing.T) {
	ctx, end := context.WithTimeout(t.Context(), time.Minute)
	defer end()
	k := fakebroker.Start(t, fakebroker.Topic("in", 1), fakebroker.Topic("out", 1),
		fakebroker.Config("log.retention.ms", "-1"))
	cl, err := client.New(client.Cluster(k))
	require.NoError(t, err)
	defer cl.Close()
	p, err := producer.New(cl)
	require.NoError(t, err)
	_, err = p.Send(ctx, producer.Record{Topic: "in", Key: []byte("1"), Timestamp: time.Now().AddDate(0, -1, 0)})
	require.NoError(t, err)
	c, err := consumer.New(cl, consumer.Topics("out"), consumer.From(consumer.Earliest))
	require.NoError(t, err)

	running, stop := context.WithCancel(ctx)
	ended := make(chan error, 1)
	go func() { ended <- capitals(running, cl) }()
	out, err := c.Poll(ctx, 1)
	stop()
	require.NoError(t, <-ended)

	require.NoError(t, err)
	require.Nil(t, out[0].Value)
	require.WithinDuration(t, time.Now(), out[0].Timestamp, time.Hour)
}
