package otelkafka

import (
	"context"
	"errors"
	"strconv"
	"time"
	"unicode/utf8"

	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/metric"
	semconv "go.opentelemetry.io/otel/semconv/v1.45.0" // no other file names a version
	"go.opentelemetry.io/otel/semconv/v1.45.0/messagingconv"
	"go.opentelemetry.io/otel/trace"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

const scope = "github.com/ottla-kafka/ottla/client/otelkafka"

// operation is something that a client does with records.
type operation struct {
	name  string
	class attribute.KeyValue
	kind  trace.SpanKind
}

var (
	send    = operation{"send", semconv.MessagingOperationTypeSend, trace.SpanKindProducer}
	poll    = operation{"poll", semconv.MessagingOperationTypeReceive, trace.SpanKindClient}
	process = operation{"process", semconv.MessagingOperationTypeProcess, trace.SpanKindConsumer}
	commit  = operation{"commit", semconv.MessagingOperationTypeSettle, trace.SpanKindClient}
)

// on returns the attributes that spans and metrics share. topic and group may be empty.
func (o operation) on(topic, group string) []attribute.KeyValue {
	const most = 7 // with a topic, a group, and the host and port of a broker
	all := append(make([]attribute.KeyValue, 0, most), semconv.MessagingSystemNameKafka, semconv.MessagingOperationName(o.name), o.class)
	return withSubject(all, topic, group)
}

// withSubject appends the attributes of a topic and a group. It leaves out empty ones.
func withSubject(all []attribute.KeyValue, topic, group string) []attribute.KeyValue {
	if topic != "" {
		all = append(all, semconv.MessagingDestinationName(topic))
	}
	if group != "" {
		all = append(all, semconv.MessagingConsumerGroupName(group))
	}
	return all
}

// oldSystem is the name of the system up to the conventions v1.44, which many queries use. Only spans have it, because
// a further attribute would replace the series of a metric.
var oldSystem = attribute.String("messaging.system", "kafka")

var (
	batchSize = semconv.MessagingBatchMessageCount
	ofClient  = semconv.MessagingClientID
)

// instruments are the tracer and the meters of a producer or a consumer.
type instruments struct {
	Config
	cl                    *client.Client
	clientID              string
	tracer                trace.Tracer
	sent, consumed        metric.Int64Counter
	operations, processes metric.Float64Histogram
}

func newInstruments(cl *client.Client, opts []Option) *instruments {
	cfg := newConfig(opts)
	meter := cfg.MeterProvider.Meter(scope, metric.WithSchemaURL(semconv.SchemaURL))
	seconds := metric.WithExplicitBucketBoundaries(0.005, 0.01, 0.025, 0.05, 0.075, 0.1, 0.25, 0.5, 0.75, 1, 2.5, 5, 7.5, 10)
	sent, errSent := messagingconv.NewClientSentMessages(meter)
	consumed, errConsumed := messagingconv.NewClientConsumedMessages(meter)
	operations, errOperations := messagingconv.NewClientOperationDuration(meter, seconds)
	processes, errProcesses := messagingconv.NewProcessDuration(meter, seconds)
	if err := errors.Join(errSent, errConsumed, errOperations, errProcesses); err != nil {
		otel.Handle(err) // an instrument that failed is a no-op
	}
	return &instruments{cfg, cl, cl.Config().ClientID, cfg.TracerProvider.Tracer(scope, trace.WithSchemaURL(semconv.SchemaURL)),
		sent.Inst(), consumed.Inst(), operations.Inst(), processes.Inst()}
}

// step is an operation in progress, with its span.
type step struct {
	span  trace.Span
	began time.Time
}

// begin starts a span. options are of.start, and perhaps more.
func (in *instruments) begin(ctx context.Context, of *series, options []trace.SpanStartOption) (context.Context, step) {
	s := step{began: time.Now()}
	ctx, s.span = in.tracer.Start(ctx, of.spanName, options...)
	return ctx, s
}

// end ends the span and records the duration. It returns the attributes for a counter of the step.
func (in *instruments) end(ctx context.Context, s step, of *series, duration metric.Float64Histogram, err error) []metric.AddOption {
	with := of.measured
	if err != nil {
		kind := errorType(err)
		with = measuredWith(append(of.shared, kind))
		s.span.SetAttributes(kind)
		s.span.SetStatus(codes.Error, err.Error())
	}
	if s.span.IsRecording() {
		s.span.SetAttributes(ofClient(in.clientID))
		if top := in.cl.Topology(); top != nil && top.ClusterID != "" {
			s.span.SetAttributes(semconv.KafkaClusterID(top.ClusterID))
		}
	}
	s.span.End()
	duration.Record(ctx, time.Since(s.began).Seconds(), with.record...)
	return with.add
}

// attributes returns nil if the address is not known.
func (s server) attributes() []attribute.KeyValue {
	if !s.known {
		return nil
	}
	return []attribute.KeyValue{semconv.ServerAddress(s.host), semconv.ServerPort(int(s.port))}
}

// content adds the key and the tombstone flag of a record to a span that is recording.
func (in *instruments) content(s step, key, value []byte) {
	wantsKey := in.Keys && key != nil
	if wantsKey && utf8.Valid(key) {
		s.span.SetAttributes(semconv.KafkaMessageKey(string(key)))
	}
	if value == nil {
		s.span.SetAttributes(semconv.KafkaMessageTombstone(true))
	}
}

// place returns the attributes for a partition and an offset. It leaves out negative ones.
func place(partition int32, offset int64) (all []attribute.KeyValue) {
	if partition >= 0 {
		all = append(all, semconv.MessagingDestinationPartitionID(strconv.Itoa(int(partition))))
	}
	if offset >= 0 {
		all = append(all, semconv.KafkaOffsetKey.Int64(offset))
	}
	return all
}

// errorType is Kafka's name of an error, or else the name of its type.
func errorType(err error) attribute.KeyValue {
	if code, ok := errors.AsType[errcode.Code](err); ok {
		return semconv.ErrorTypeKey.String(code.Name())
	}
	return semconv.ErrorType(err)
}
