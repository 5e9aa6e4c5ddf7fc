package otelkafka_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	sdkmetric "go.opentelemetry.io/otel/sdk/metric"
	"go.opentelemetry.io/otel/sdk/metric/metricdata"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"
	"go.opentelemetry.io/otel/trace"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/otelkafka"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/wire"
)

const clusterID = "MkU3OEVBNTcwNTJENDM2Qg"

// shop is a traced producer, and what it has recorded.
type shop struct {
	*testing.T
	k       *fakebroker.Cluster
	cl      *client.Client
	p       *producer.Producer
	opts    []otelkafka.Option
	spans   *tracetest.SpanRecorder
	metrics *sdkmetric.ManualReader
}

func inShop(t *testing.T, test func(*shop), opts ...otelkafka.Option) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Topic("orders", 1), fakebroker.Topic("bills", 1), fakebroker.ClusterID(clusterID), fakebroker.Config("message.max.bytes", "5000"))
		s := &shop{T: t, k: k, spans: tracetest.NewSpanRecorder(), metrics: sdkmetric.NewManualReader()}
		s.opts = append(opts, otelkafka.TracerProvider(sdktrace.NewTracerProvider(sdktrace.WithSpanProcessor(s.spans))),
			otelkafka.MeterProvider(sdkmetric.NewMeterProvider(sdkmetric.WithReader(s.metrics))))
		var err error
		s.cl, err = client.New(client.Cluster(k), client.ClientID("shop"), client.Logger(slog.New(slog.DiscardHandler)))
		require.NoError(t, err)
		defer s.cl.Close()
		s.p, err = producer.New(s.cl, otelkafka.Producer(s.cl, s.opts...))
		require.NoError(t, err)
		_, err = s.p.Send(t.Context(), producer.Record{Topic: "orders", Key: []byte("7"), Value: []byte("book")})
		require.NoError(t, err)
		test(s)
		require.Len(t, s.spans.Ended(), len(s.spans.Started()))
	})
}

func (s *shop) consumer(topic string, opts ...consumer.Option) *consumer.Consumer {
	c, err := consumer.New(s.cl, append(opts, otelkafka.Consumer(s.cl, s.opts...), consumer.Group("billing"), consumer.Topics(topic), consumer.From(consumer.Earliest))...)
	require.NoError(s, err)
	return c
}

func (s *shop) run(ctx context.Context, handle consumer.Handler) {
	require.NoError(s, s.consumer("orders", consumer.UntilEnd()).Run(ctx, handle))
}

func succeed(context.Context, consumer.Record) error { return nil }

func (s *shop) last(name string) (found sdktrace.ReadOnlySpan) {
	for _, span := range s.spans.Ended() {
		if span.Name() == name {
			found = span
		}
	}
	require.NotNil(s, found, name)
	return found
}

func id(span sdktrace.ReadOnlySpan) trace.SpanID { return span.SpanContext().SpanID() }

func links(span sdktrace.ReadOnlySpan) (all []trace.SpanID) {
	for _, l := range span.Links() {
		all = append(all, l.SpanContext.SpanID())
	}
	return all
}

func TestOneTraceHoldsSendProcessAndCommit(t *testing.T) {
	inShop(t, func(s *shop) {
		s.run(s.Context(), succeed)
		send, process, commit := s.last("send orders"), s.last("process orders"), s.last("commit orders")
		require.Equal(s, id(send), process.Parent().SpanID())
		require.Equal(s, id(process), commit.Parent().SpanID())
		require.Equal(s, send.SpanContext().TraceID(), commit.SpanContext().TraceID())
		require.Equal(s, []trace.SpanID{id(send)}, links(process))
		require.Equal(s, []trace.SpanID{id(send)}, links(commit))
		has := func(span sdktrace.ReadOnlySpan, kind trace.SpanKind, own ...string) {
			require.Equal(s, kind, span.SpanKind())
			require.ElementsMatch(s, append(own, "messaging.system=kafka", "messaging.system.name=kafka", "messaging.destination.name=orders", "messaging.client.id=shop", "kafka.cluster.id="+clusterID),
				attributes(span.Attributes()))
		}
		const name, class, group = "messaging.operation.name=", "messaging.operation.type=", "messaging.consumer.group.name=billing"
		const host, port = "server.address=ottla-1", "server.port=9092"
		has(send, trace.SpanKindProducer, name+"send", class+"send", host, port, "messaging.destination.partition.id=0", "kafka.offset=0")
		has(process, trace.SpanKindConsumer, name+"process", class+"process", group, host, port, "messaging.destination.partition.id=0", "kafka.offset=0")
		has(commit, trace.SpanKindClient, name+"commit", class+"settle", group)
	})
}

func TestSpansAndDurationsCoverTheWaitForTheBroker(t *testing.T) {
	inShop(t, func(s *shop) {
		s.k.Inject(fault.On(wire.KeyProduce).Delay(time.Second))
		s.k.Inject(fault.On(wire.KeyOffsetCommit).Delay(2 * time.Second))
		_, err := s.p.Send(s.Context(), producer.Record{Topic: "bills"})
		require.NoError(s, err)
		s.run(s.Context(), succeed)

		send, commit := s.last("send bills"), s.last("commit orders")
		require.InDelta(s, 1, send.EndTime().Sub(send.StartTime()).Seconds(), 0.1)
		require.InDelta(s, 2, commit.EndTime().Sub(commit.StartTime()).Seconds(), 0.1)
		durations := collect(s.T, s.metrics)["messaging.client.operation.duration"]
		require.InDelta(s, 1, durations["bills"], 0.1)
		require.InDelta(s, 2, durations["billing orders"], 0.1)
	})
}

func TestNewTracesOnlyLink(t *testing.T) {
	inShop(t, func(s *shop) {
		s.run(s.Context(), succeed)
		for _, name := range []string{"process orders", "commit orders"} {
			require.False(s, s.last(name).Parent().IsValid(), name)
			require.Equal(s, []trace.SpanID{id(s.last("send orders"))}, links(s.last(name)), name)
		}
		require.Contains(s, attributes(s.last("process orders").Attributes()), "kafka.message.key=7")
	}, otelkafka.NewTraces(), otelkafka.Keys())
}

func TestTheSpanAroundRunIsTheParent(t *testing.T) {
	inShop(t, func(s *shop) {
		ctx, job := sdktrace.NewTracerProvider().Tracer("").Start(s.Context(), "job")
		s.run(ctx, succeed)
		require.Equal(s, job.SpanContext(), s.last("process orders").Parent())
		require.Equal(s, []trace.SpanID{id(s.last("send orders"))}, links(s.last("process orders")))
	})
}

func TestACommitOfManyRecordsHasFewLinks(t *testing.T) {
	inShop(t, func(s *shop) {
		for range 300 {
			require.NoError(s, s.p.Submit(s.Context(), producer.Record{Topic: "orders"}, nil))
		}
		require.NoError(s, s.p.Close())
		require.Contains(s, attributes(s.last("send orders").Attributes()), "kafka.message.tombstone=true")
		s.run(s.Context(), succeed)
		require.Len(s, links(s.last("commit orders")), 128)
		require.Zero(s, s.last("commit orders").DroppedLinks())
	})
}

func TestTheTraceGoesThroughAPipeAndALoop(t *testing.T) {
	inShop(t, func(s *shop) {
		session, err := txn.New(s.Context(), s.cl, "billing-1", txn.Producer(otelkafka.Producer(s.cl, s.opts...)))
		require.NoError(s, err)
		ctx, stop := context.WithCancel(s.Context())
		defer stop()
		orders := s.consumer("orders")
		require.ErrorIs(s, session.Pipe(ctx, orders, func(ctx context.Context, tx *txn.Tx, r consumer.Record) error {
			defer stop()
			err := tx.Submit(ctx, r.Forward("bills"), nil)
			require.Contains(s, string(r.Headers.Get("traceparent")), id(s.last("send orders")).String(), "the record that was read")
			return err
		}), context.Canceled)
		require.NoError(s, orders.Close())
		require.Equal(s, id(s.last("process orders")), s.last("send bills").Parent().SpanID())

		bills := s.consumer("bills")
		got, err := bills.Poll(s.Context(), 1)
		require.NoError(s, err)
		require.Len(s, got[0].Headers, 1)
		require.NoError(s, bills.Wrap(succeed)(s.Context(), got[0]))
		require.Equal(s, id(s.last("send bills")), s.last("process bills").Parent().SpanID())
		require.NoError(s, bills.Subscribe("orders"), "a traced member can still change its topics")
	})
}

func TestTheOutputOfTransformIsInTheTraceOfItsCall(t *testing.T) {
	inShop(t, func(s *shop) {
		session, err := txn.New(s.Context(), s.cl, "billing-1", txn.Producer(otelkafka.Producer(s.cl, s.opts...)))
		require.NoError(s, err)
		ctx, stop := context.WithCancel(s.Context())
		defer stop()
		orders := s.consumer("orders")
		require.ErrorIs(s, session.Transform(ctx, orders, func(context.Context, consumer.Record) ([]producer.Record, error) {
			stop()
			return []producer.Record{{Topic: "bills"}}, nil
		}), context.Canceled)
		require.NoError(s, orders.Close())
		require.Equal(s, id(s.last("send orders")), s.last("process orders").Parent().SpanID())
		require.Equal(s, id(s.last("process orders")), s.last("send bills").Parent().SpanID())

		got, err := s.consumer("bills").Poll(s.Context(), 1)
		require.NoError(s, err)
		require.Contains(s, string(got[0].Headers.Get("traceparent")), id(s.last("send bills")).String())
	})
}

func TestFailuresAreInSpansAndMetrics(t *testing.T) {
	inShop(t, func(s *shop) {
		_, err := s.p.Send(s.Context(), producer.Record{Topic: "orders", Value: make([]byte, 6000)})
		require.Error(s, err)
		require.Equal(s, codes.Error, s.last("send orders").Status().Code)
		_, err = s.p.Send(s.Context(), producer.Record{Topic: "orders", Value: make([]byte, 2<<20)})
		require.ErrorIs(s, err, producer.ErrRecordTooLarge) // it was never sent
		failure := errors.New("not yet")
		s.run(s.Context(), func(context.Context, consumer.Record) (err error) {
			err, failure = failure, nil
			return err
		})
		require.Len(s, links(s.last("commit orders")), 1)

		var all metricdata.ResourceMetrics
		require.NoError(s, s.metrics.Collect(s.Context(), &all))
		var got []string
		for _, m := range all.ScopeMetrics[0].Metrics {
			note := func(set attribute.Set, count any) {
				operation, _ := set.Value("messaging.operation.name")
				failed, _ := set.Value("error.type")
				got = append(got, fmt.Sprintf("%s %s(%s) %d", m.Name, operation.AsString(), failed.AsString(), count))
				if failed.AsString() == "" && operation.AsString() != "commit" {
					require.True(s, set.HasValue("server.address"), m.Name)
				}
			}
			switch data := m.Data.(type) {
			case metricdata.Sum[int64]:
				for _, p := range data.DataPoints {
					note(p.Attributes, p.Value)
				}
			case metricdata.Histogram[float64]:
				for _, p := range data.DataPoints {
					require.Equal(s, 0.005, p.Bounds[0])
					note(p.Attributes, p.Count)
				}
			}
		}
		require.ElementsMatch(s, []string{
			"messaging.client.sent.messages send() 1", "messaging.client.sent.messages send(MESSAGE_TOO_LARGE) 1",
			"messaging.client.operation.duration send() 1", "messaging.client.operation.duration send(MESSAGE_TOO_LARGE) 1",
			"messaging.client.operation.duration send(*fmt.wrapErrors) 1",
			"messaging.client.consumed.messages poll() 1", "messaging.client.operation.duration commit() 1",
			"messaging.process.duration process() 1", "messaging.process.duration process(*errors.errorString) 1",
		}, got)
	})
}
