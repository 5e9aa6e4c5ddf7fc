package recipes

import (
	"context"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/segmentio/kafka-go"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
)

func TestKafkaGoSurvivesAKilledLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute) // of virtual time
		defer cancel()
		k := fakebroker.Start(t, fakebroker.Brokers(3), fakebroker.Topic("orders", 1))
		transport := &kafka.Transport{Dial: k.DialContext}
		defer transport.CloseIdleConnections() // Writer.Close leaves its goroutines running
		w := &kafka.Writer{Addr: kafka.TCP(k.Addrs()...), Transport: transport, Topic: "orders",
			RequiredAcks: kafka.RequireAll, BatchSize: 1, MaxAttempts: 60} // a failover takes 9 s or more
		defer w.Close()

		var sent, read []string
		leader := k.Leader("orders", 0)
		for i := range 10 {
			if i == 5 {
				require.NoError(t, k.Kill(ctx, leader))
			}
			sent = append(sent, strconv.Itoa(i))
			require.NoError(t, w.WriteMessages(ctx, kafka.Message{Value: []byte(sent[i])}))
		}
		require.NotEqual(t, leader, k.Leader("orders", 0))

		r := kafka.NewReader(kafka.ReaderConfig{Brokers: k.Addrs(), Topic: "orders", Dialer: &kafka.Dialer{DialFunc: k.DialContext}})
		defer r.Close()
		for len(read) < len(sent) {
			m, err := r.ReadMessage(ctx)
			require.NoError(t, err)
			read = append(read, string(m.Value))
		}
		require.Equal(t, sent, read)
	})
}
