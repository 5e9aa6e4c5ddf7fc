package consumer_test

import (
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/compress"
)

func sendZeros(t *testing.T, cl *client.Client, topic string, codec producer.Codec, size int) {
	p, err := producer.New(cl, producer.Compression(codec), producer.MaxRequestSize(2*size))
	require.NoError(t, err)
	_, err = p.Send(t.Context(), producer.Record{Topic: topic, Value: make([]byte, size)}.To(0))
	require.NoError(t, err)
	require.NoError(t, p.Close())
}

func decompressesUpTo(bytes int) consumer.Option {
	return func(c *consumer.Config) { c.MaxDecompressed = bytes }
}

func requireTooLarge(t *testing.T, err error) {
	t.Helper()
	require.ErrorIs(t, err, compress.ErrTooLarge)
	require.NotErrorIs(t, err, consumer.ErrCorrupt)
	require.NotErrorAs(t, err, new(*consumer.CorruptError))
	require.ErrorContains(t, err, "max.decompressed.batch.bytes")
	require.NotRegexp(t, misleading, err.Error())
}

// misleading matches advice that would make a user discard sound records.
const misleading = `(?i)corrupt|damaged|seek`

func TestABatchIsReadHoweverWellItCompresses(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		sendZeros(t, fl.cl, "orders", producer.Zstd, 10<<20)
		require.Len(t, take(t, fl.member(), 1)[0].Value, 10<<20)
	})
}

func TestABatchOverTheLimitIsTooLargeAndNotCorrupt(t *testing.T) {
	for _, codec := range []producer.Codec{producer.Gzip, producer.Snappy, producer.LZ4, producer.Zstd} {
		t.Run(fmt.Sprint(codec), func(t *testing.T) {
			withFleet(t, 1, func(t *testing.T, fl *fleet) {
				fl.writeTo("orders", 0, 3)
				sendZeros(t, fl.cl, "orders", codec, 2<<20)
				cl, log := logging(t, fl.k, slog.LevelInfo)
				defer cl.Close()
				c := fl.memberOn(cl, decompressesUpTo(1<<20))
				take(t, c, 3)
				_, err := c.Poll(within(t, time.Minute), 1)
				requireTooLarge(t, err)
				require.ErrorContains(t, err, "offset 3")
				requireTooLarge(t, c.CaughtUp(within(t, time.Minute)))
				require.Error(t, c.Run(within(t, time.Minute), nop)) // which logs that the partition is still halted
				require.NotEmpty(t, log.Lines("WARN", "max.decompressed.batch.bytes"))
				require.NotRegexp(t, misleading, log.String())
				require.NoError(t, c.Close())

				require.Len(t, take(t, fl.member(decompressesUpTo(4<<20)), 1)[0].Value, 2<<20)
			})
		})
	}
}

func TestABatchOverTheLimitOfAShareMemberIsTooLarge(t *testing.T) {
	share(t, 0, func(t *testing.T, _ *fakebroker.Cluster, cl *client.Client) {
		sendZeros(t, cl, "orders", producer.Zstd, 2<<20)
		c := sharer(t, cl, decompressesUpTo(1<<20))
		defer c.Close()
		requireTooLarge(t, c.Run(within(t, time.Minute), nop, toDeadJobs))
	})
}
