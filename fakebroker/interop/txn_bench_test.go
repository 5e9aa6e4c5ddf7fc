package interop

import (
	"context"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
)

// BenchmarkTransactionCPU measures the client's CPU time for records of 200 bytes: from a plain producer, and in
// transactions of 100 ms and of 10 ms. One iteration is one record.
func BenchmarkTransactionCPU(b *testing.B) {
	values := payloads(200)
	b.Run("plain", func(b *testing.B) {
		ctx, topic := b.Context(), benchTopic(b, kafkaAddr, 6)
		p, err := producer.New(newClient(b, kafkaAddr), producer.BatchSize(256<<10)) // a session's default
		require.NoError(b, err)
		require.NoError(b, p.Warm(ctx, topic))
		measure(b, os.Getpid(), func() {
			for i := range b.N {
				if err := p.Submit(ctx, producer.Record{Topic: topic, Value: values[i%len(values)]}, nil); err != nil {
					b.Fatal(err)
				}
			}
			require.NoError(b, p.Close())
		})
	})
	for _, length := range []time.Duration{100 * time.Millisecond, 10 * time.Millisecond} {
		b.Run(fmt.Sprint("transactions-of-", length), func(b *testing.B) {
			topic := benchTopic(b, kafkaAddr, 6)
			s := benchSession(b, kafkaAddr, topic)
			sent := 0
			fill := func(ctx context.Context, tx *txn.Tx) error {
				// The clock is read once in 64 records, so that it does not add to their cost.
				for end := time.Now().Add(length); sent < b.N && (sent%64 != 0 || time.Now().Before(end)); sent++ {
					r := producer.Record{Topic: topic, Value: values[sent%len(values)]}
					if err := tx.Submit(ctx, r, nil); err != nil {
						return err
					}
				}
				return nil
			}
			measure(b, os.Getpid(), func() {
				for sent < b.N {
					require.NoError(b, s.Do(b.Context(), fill))
				}
			})
		})
	}
}

// BenchmarkTransactionLatency measures the time to write one record of 200 bytes: with Send, and in a transaction of
// its own.
func BenchmarkTransactionLatency(b *testing.B) {
	for _, broker := range []struct{ name, addr string }{
		{"kafka-v2", kafkaAddr},
		{"kafka-v1", startSmallKafka(b, []string{"transaction.version=1"}, nil).addr},
		{"ottla", startOttla(b, "--data", b.TempDir()).addr},
	} {
		r := producer.Record{Topic: benchTopic(b, broker.addr, 1), Value: payloads(200)[0]}
		b.Run(broker.name+"/plain", func(b *testing.B) {
			p, err := producer.New(newClient(b, broker.addr))
			require.NoError(b, err)
			require.NoError(b, p.Warm(b.Context(), r.Topic))
			for b.Loop() {
				_, err := p.Send(b.Context(), r)
				require.NoError(b, err)
			}
		})
		b.Run(broker.name+"/transaction", func(b *testing.B) {
			s := benchSession(b, broker.addr, r.Topic)
			submit := func(ctx context.Context, tx *txn.Tx) error { return tx.Submit(ctx, r, nil) }
			for b.Loop() {
				require.NoError(b, s.Do(b.Context(), submit))
			}
		})
	}
}

// benchSession returns a session that has the metadata of topic. The topic's name is also its transactional id.
func benchSession(b *testing.B, addr, topic string) *txn.Session {
	s, err := txn.New(b.Context(), newClient(b, addr), topic)
	require.NoError(b, err)
	require.NoError(b, s.Warm(b.Context(), topic))
	return s
}
