package distance

import (
	"context"
	"log/slog"
	"net"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/producer"
)

var value = make([]byte, 1000)

func key(i int) []byte { return strconv.AppendInt(nil, int64(i*7919%10_000), 10) }

// world is the cluster of one measurement, with the names that the measurement may use there.
type world struct {
	t       *testing.T
	ctx     context.Context
	seeds   []string
	dial    func(ctx context.Context, network, addr string) (net.Conn, error)
	in, out string // topics; the names of groups and transactional ids begin with in
	closers []func()

	ourOptions   []producer.Option
	theirOptions []kgo.Opt
}

// work is what a row does with one client. n counts records, transactions or groups.
type work func(w *world, n int) error

// time returns how long the work takes. Closing its clients does not count.
func (w *world) time(do work, n int) time.Duration {
	defer w.close()
	began := time.Now()
	err := do(w, n)
	took := time.Since(began)
	require.NoError(w.t, err)
	return took
}

func (w *world) close() {
	for _, closer := range slices.Backward(w.closers) {
		closer()
	}
	w.closers = nil
}

// ottla returns a new client. Only the goroutine of the test may call it, and likewise franz.
func (w *world) ottla() *client.Client {
	cl, err := client.New(client.Seeds(w.seeds...), client.Dialer(w.dial), client.Logger(slog.New(slog.DiscardHandler)))
	require.NoError(w.t, err)
	w.closers = append(w.closers, func() { cl.Close() })
	return cl
}

func (w *world) franz(more ...kgo.Opt) *kgo.Client {
	cl, err := kgo.NewClient(w.franzOptions(more...)...)
	require.NoError(w.t, err)
	w.closers = append(w.closers, cl.Close)
	return cl
}

func (w *world) franzOptions(more ...kgo.Opt) []kgo.Opt {
	more = append(more, w.theirOptions...)
	return append(more, kgo.SeedBrokers(w.seeds...), kgo.Dialer(w.dial),
		kgo.ProducerBatchCompression(kgo.NoCompression()))
}

// groups returns the names of n groups.
func (w *world) groups(n int) []string {
	names := make([]string, n)
	for i := range names {
		names[i] = w.in + "-" + strconv.Itoa(i)
	}
	return names
}
