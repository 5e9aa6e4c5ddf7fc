//go:build explore

package deploys

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// scene is the cluster, the trace and the first finding of one seed.
type scene struct {
	t      *testing.T
	k      *fakebroker.Cluster
	ctx    context.Context // ends with the first finding
	cancel context.CancelFunc
	began  time.Time
	trace  wiretest.Log

	mu      sync.Mutex
	finding string
}

// begin takes the test of the synctest bubble.
func (s *scene) begin(t *testing.T) {
	s.t, s.began = t, time.Now()
	s.ctx, s.cancel = context.WithCancel(context.Background())
}

func brokerProperties() fakebroker.Option {
	properties := map[string]string{
		"auto.create.topics.enable":    "false",
		"offsets.topic.num.partitions": "1", "share.coordinator.state.topic.num.partitions": "1",
		"group.share.min.record.lock.duration.ms": "10000", "group.share.record.lock.duration.ms": "10000",
		"group.share.delivery.count.limit": "10", "group.consumer.regex.refresh.interval.ms": "10000",
		"metadata.max.idle.interval.ms": "0",
	}
	for _, kind := range []string{"group.consumer.", "group.consumer.min.", "group.share.", "group.share.min."} {
		properties[kind+"session.timeout.ms"] = "10000"
		properties[kind+"heartbeat.interval.ms"] = "3000"
	}
	return fakebroker.Properties(properties)
}

func (s *scene) newClient(name string, opts ...client.Option) *client.Client {
	opts = append(opts, client.Cluster(s.k), client.PushMetrics(false),
		client.Logger(s.trace.Logger(slog.LevelInfo).With("pod", name)))
	cl, err := client.New(opts...)
	require.NoError(s.t, err)
	return cl
}

func (s *scene) locked(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
}

func (s *scene) log(format string, args ...any) {
	if s.ctx.Err() == nil {
		fmt.Fprintf(&s.trace, "time=%s %s\n", time.Now().UTC().Format("15:04:05.000"), fmt.Sprintf(format, args...))
	}
}

// fail ends the run. Only the first finding counts, because later ones follow from it.
func (s *scene) fail(finding, format string, args ...any) {
	s.locked(func() { s.failLocked(finding, format, args...) })
}

func (s *scene) failLocked(finding, format string, args ...any) {
	if s.ctx.Err() == nil {
		s.finding = finding
		s.log("FAILED: %s: %s", finding, fmt.Sprintf(format, args...))
		s.cancel()
	}
}
