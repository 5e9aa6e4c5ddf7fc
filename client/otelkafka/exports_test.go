package otelkafka_test

import (
	"context"
	"log/slog"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	sdkmetric "go.opentelemetry.io/otel/sdk/metric"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"
	"go.opentelemetry.io/otel/trace"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/otelkafka"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
)

const goldenExports = "testdata/exports.txt"

// TestExportsEqualTheGoldenFile runs programs, and compares their spans, their metrics, what their sampler gets and
// the records that they write with a golden file. OTTLA_UPDATE=1 rewrites it. Dashboards depend on these exports, so
// read the diff.
func TestExportsEqualTheGoldenFile(t *testing.T) {
	names := slices.Sorted(maps.Keys(programs))
	if os.Getenv("OTTLA_UPDATE") != "" {
		text := ""
		for _, name := range names {
			text += "== " + name + "\n" + exportsOf(t, programs[name])
		}
		require.NoError(t, os.WriteFile(goldenExports, []byte(text), 0o644))
		return
	}

	text, err := os.ReadFile(goldenExports)
	require.NoError(t, err)
	want := map[string]string{}
	for _, section := range strings.Split(string(text), "== ")[1:] {
		name, lines, _ := strings.Cut(section, "\n")
		want[name] = lines
	}
	require.Equal(t, names, slices.Sorted(maps.Keys(want)))
	for _, name := range names {
		t.Run(name, func(t *testing.T) { require.Equal(t, want[name], exportsOf(t, programs[name])) })
	}
}

// program is a traced client of two brokers. The topic orders has one batch of three records: one of a sampled trace,
// one of a trace that is not sampled, and a tombstone without a trace.
type program struct {
	*testing.T
	k       *fakebroker.Cluster
	cl      *client.Client
	traces  *sdktrace.TracerProvider
	spans   *tracetest.SpanRecorder
	metrics *sdkmetric.ManualReader
	opts    []otelkafka.Option
	report  *report
}

const orders = 3

func exportsOf(t *testing.T, run func(*program)) (text string) {
	synctest.Test(t, func(t *testing.T) {
		p := &program{T: t, spans: tracetest.NewSpanRecorder(), metrics: sdkmetric.NewManualReader(), report: &report{lines: map[string]int{}}}
		p.startCluster()
		p.cl = p.client()
		p.traces = sdktrace.NewTracerProvider(sdktrace.WithSpanProcessor(p.spans), sdktrace.WithSampler(sampler{p.report}))
		p.opts = []otelkafka.Option{otelkafka.TracerProvider(p.traces)}
		p.sendOrders()

		// The orders are the same for all programs, so the report leaves them out.
		p.opts = append(p.opts, otelkafka.MeterProvider(sdkmetric.NewMeterProvider(sdkmetric.WithReader(p.metrics))))
		p.report.clear()
		before := len(p.spans.Ended())
		run(p)
		require.NoError(t, p.cl.Close())

		require.Len(t, p.spans.Ended(), len(p.spans.Started()))
		p.reportSpans(p.spans.Ended()[before:])
		p.reportMetrics("metric", "")
		for _, topic := range []string{"bills", "retry", "dead"} {
			p.reportTopic(topic)
		}
		text = p.report.String()
	})
	return text
}

func (p *program) startCluster() {
	p.k = fakebroker.Start(p, fakebroker.Brokers(2), fakebroker.ClusterID(clusterID), fakebroker.Config("message.max.bytes", "5000"),
		fakebroker.Config("offsets.topic.num.partitions", "1"), fakebroker.Config("transaction.state.log.num.partitions", "1"),
		fakebroker.Config("share.coordinator.state.topic.num.partitions", "1"),
		fakebroker.GroupConfig("queue", "share.auto.offset.reset", "earliest"))
	for topic, leader := range map[string]int32{"orders": 1, "bills": 2, "retry": 2, "dead": 2} {
		require.NoError(p, p.k.CreateTopic(p.Context(), fakebroker.TopicSpec{Name: topic, Partitions: 1, Replicas: 2}))
		require.NoError(p, p.k.MoveLeader(p.Context(), topic, 0, leader))
	}
}

func (p *program) client(opts ...client.Option) *client.Client {
	cl, err := client.New(append(opts, client.Cluster(p.k), client.ClientID("shop"), client.Logger(slog.New(slog.DiscardHandler)))...)
	require.NoError(p, err)
	p.Cleanup(func() { require.NoError(p, cl.Close()) })
	return cl
}

// untraced is a record that sendOrders sends without a trace context.
func untraced(r *producer.Record) bool { return r.Value == nil }

// stripping removes the trace context of untraced records.
type stripping struct{}

func (stripping) OnEnd(context.Context, *producer.Record, producer.Ack, error) {}

func (stripping) OnSend(ctx context.Context, r *producer.Record) (context.Context, error) {
	if untraced(r) {
		r.Headers = nil
	}
	return ctx, nil
}

func (p *program) sendOrders() {
	to := p.producer(otelkafka.Producer(p.cl, p.opts...), producer.Intercept(stripping{}), producer.Linger(time.Second))
	kind := producer.Headers{{Key: "type", Value: []byte("order")}}
	require.NoError(p, to.Submit(p.Context(), producer.Record{Topic: "orders", Key: []byte("a"), Value: []byte("book"), Headers: kind}, nil))
	require.NoError(p, to.Submit(p.deciding(sdktrace.Drop), producer.Record{Topic: "orders", Key: []byte("b"), Value: []byte("pen"), Headers: kind}, nil))
	require.NoError(p, to.Submit(p.Context(), producer.Record{Topic: "orders", Key: []byte("c")}, nil))
	require.NoError(p, to.Close())
}

// deciding returns a context whose spans get this decision of the sampler.
func (p *program) deciding(d sdktrace.SamplingDecision) context.Context {
	return context.WithValue(p.Context(), decisionKey{}, d)
}

func senderOf(r consumer.Record) trace.SpanContext {
	return trace.SpanContextFromContext(otelkafka.Extract(context.Background(), r))
}

func (p *program) producer(opts ...producer.Option) *producer.Producer {
	to, err := producer.New(p.cl, opts...)
	require.NoError(p, err)
	return to
}

func (p *program) traced(opts ...otelkafka.Option) consumer.Option {
	return otelkafka.Consumer(p.cl, append(opts, p.opts...)...)
}

// reader reads orders from the start.
func (p *program) reader(opts ...consumer.Option) *consumer.Consumer {
	c, err := consumer.New(p.cl, append(opts, consumer.Topics("orders"), consumer.From(consumer.Earliest))...)
	require.NoError(p, err)
	return c
}

// member reads orders in a group.
func (p *program) member(opts ...consumer.Option) *consumer.Consumer {
	return p.reader(append(opts, consumer.Group("billing"))...)
}

// job is a traced member that reads up to the end.
func (p *program) job() *consumer.Consumer { return p.member(p.traced(), consumer.UntilEnd()) }

func (p *program) sharer() *consumer.Consumer {
	c, err := consumer.New(p.cl, p.traced(), consumer.ShareGroup("queue"), consumer.Topics("orders"))
	require.NoError(p, err)
	return c
}

func (p *program) session() *txn.Session {
	s, err := txn.New(p.Context(), p.cl, "billing-1", txn.Producer(otelkafka.Producer(p.cl, p.opts...)))
	require.NoError(p, err)
	return s
}

// forAMinute lets a call run until it has long been idle.
func (p *program) forAMinute(call func(context.Context) error) {
	ctx, stop := context.WithTimeout(p.Context(), time.Minute+700*time.Millisecond) // at no tick of a timer
	defer stop()
	require.ErrorIs(p, call(ctx), context.DeadlineExceeded)
}

// run calls Run for a minute, with one record at a time.
func (p *program) run(c *consumer.Consumer, handle consumer.Handler, opts ...consumer.RunOption) {
	p.forAMinute(func(ctx context.Context) error { return c.Run(ctx, handle, append(opts, consumer.Concurrency(1))...) })
}
