package clients

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/propagation"
	sdkmetric "go.opentelemetry.io/otel/sdk/metric"
	"go.opentelemetry.io/otel/sdk/metric/metricdata"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"

	"github.com/ottla-kafka/ottla/fakebroker/interop/bench/internal/work"
)

// sampledShare is the share of the traces that a traced job records. The exporter drops them.
const sampledShare = 0.01

// The values of the two headers that a traced job's records have, beside their trace context.
var (
	contentType = []byte("application/json")
	eventType   = []byte("order.created")
)

// doTraced is work.Do with OpenTelemetry's SDK as the global provider. A client that does not trace would win the row,
// so it fails.
func doTraced(c work.Client, j work.Job, m *work.Meter) error {
	sampler := &countingSampler{Sampler: sdktrace.ParentBased(sdktrace.TraceIDRatioBased(sampledShare))}
	reader := sdkmetric.NewManualReader()
	otel.SetTracerProvider(sdktrace.NewTracerProvider(sdktrace.WithSampler(sampler),
		sdktrace.WithBatcher(tracetest.NewNoopExporter())))
	otel.SetMeterProvider(sdkmetric.NewMeterProvider(sdkmetric.WithReader(reader)))
	otel.SetTextMapPropagator(propagation.TraceContext{})
	if err := work.Do(c, j, m); err != nil {
		return err
	}

	if spans := sampler.spans.Load(); spans < int64(j.Records) {
		return fmt.Errorf("the client has started %d spans for %d records", spans, j.Records)
	}
	var metrics metricdata.ResourceMetrics
	if err := reader.Collect(context.Background(), &metrics); err != nil {
		return err
	}
	if len(metrics.ScopeMetrics) == 0 {
		return errors.New("the client has no metrics")
	}
	return nil
}

// countingSampler counts all spans, because an exporter sees only the sampled ones.
type countingSampler struct {
	sdktrace.Sampler
	spans atomic.Int64
}

func (s *countingSampler) ShouldSample(p sdktrace.SamplingParameters) sdktrace.SamplingResult {
	s.spans.Add(1)
	return s.Sampler.ShouldSample(p)
}
