//go:build explore

package sweep

import (
	"context"
	"fmt"
	"log/slog"
	"math"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

var (
	timeUnit   = regexp.MustCompile(`\.(ms|secs|seconds|minutes|hours)$`)
	upperBound = regexp.MustCompile(`\.\.\.,(\d+)\]$`)
)

// largest returns the largest value that a config takes.
func largest(k *config.Key) string {
	if m := upperBound.FindStringSubmatch(k.ValidValues); m != nil {
		return m[1]
	}
	byType := map[config.Type]int64{config.Short: math.MaxInt16, config.Int: math.MaxInt32, config.Long: math.MaxInt64}
	return strconv.FormatInt(byType[k.Type], 10)
}

// canOverflow reports whether the largest value of a config is too long for a time.Duration.
func canOverflow(k *config.Key) bool {
	return k.Type == config.Long || strings.HasSuffix(k.Name, ".minutes") || strings.HasSuffix(k.Name, ".hours")
}

// The quick sample has the configs that can overflow, with one broker. Any number in OTTLA_EFFORT selects all, also
// with three brokers. A goroutine that spins without a pause stops virtual time, and the test then hangs.
func TestLargestTimes(t *testing.T) {
	all := wiretest.Amount(t, 0) > 0
	sizes := []int{1}
	if all {
		sizes = append(sizes, 3)
	}
	for _, brokers := range sizes {
		usual := idleCost(t, brokers)
		for _, k := range config.BrokerKeys().Keys() {
			if !timeUnit.MatchString(k.Name) || !(all || canOverflow(k)) {
				continue
			}
			t.Run(fmt.Sprintf("brokers=%d/%s", brokers, k.Name), func(t *testing.T) {
				cost := idleCost(t, brokers, fakebroker.Config(k.Name, largest(k)))
				require.Less(t, cost, 5*usual, "allocations of the idle cluster")
			})
		}
	}
}

// As in Apache Kafka, -1 also means "never" for this config.
func TestIdleConnectionsMayStayOpen(t *testing.T) {
	idleCost(t, 1, fakebroker.Config("connections.max.idle.ms", "-1"))
}

// idleCost starts a cluster, uses it, and returns how often it allocates while it is idle.
func idleCost(t *testing.T, brokers int, opts ...fakebroker.Option) (allocations uint64) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, append([]fakebroker.Option{fakebroker.Brokers(brokers), fakebroker.Topic("orders", 1),
			fakebroker.Config("offsets.topic.num.partitions", "1"), fakebroker.Logger(slog.New(slog.DiscardHandler)),
			// The checks that could delete the record or the offset run several times.
			fakebroker.Config("log.retention.check.interval.ms", "10000"),
			fakebroker.Config("offsets.retention.check.interval.ms", "10000")}, opts...)...)
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
		defer cancel()
		writeAndCommit(ctx, t, k)

		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		time.Sleep(time.Minute)
		runtime.ReadMemStats(&after)
		allocations = after.Mallocs - before.Mallocs

		records, err := k.TopicRecords(ctx, "orders", 0)
		require.NoError(t, err)
		require.Len(t, records, 1)
		g, err := k.Group(ctx, "billing")
		require.NoError(t, err)
		require.Len(t, g.Offsets, 1)
	})
	return allocations
}

func writeAndCommit(ctx context.Context, t *testing.T, k *fakebroker.Cluster) {
	cl, err := client.New(client.Cluster(k), client.Logger(slog.New(slog.DiscardHandler)))
	require.NoError(t, err)
	defer cl.Close()

	p, err := producer.New(cl)
	require.NoError(t, err)
	defer p.Close()
	_, err = p.Send(ctx, producer.Record{Topic: "orders", Value: []byte("book")})
	require.NoError(t, err)

	c, err := consumer.New(cl, consumer.Group("billing"), consumer.Topics("orders"), consumer.From(consumer.Earliest))
	require.NoError(t, err)
	defer c.Close()
	_, err = c.Poll(ctx, 1)
	require.NoError(t, err)
	require.NoError(t, c.Commit(ctx))
}
