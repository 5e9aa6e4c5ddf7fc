package otelkafka_test

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"time"

	"github.com/stretchr/testify/require"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/otelkafka"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/txn/stream"
)

// programs are those of TestExportsEqualTheGoldenFile.
var programs = map[string]func(*program){
	"Send":                     sendInEachWay,
	"Send to a changed topic":  sendToAChangedTopic,
	"Records":                  readRecords,
	"Poll":                     readPolls,
	"Batches":                  readBatches,
	"Serve":                    readClaims,
	"Table":                    readTable,
	"Deliveries":               func(p *program) { p.acceptAll(p.member(p.traced())) },
	"share group, Deliveries":  func(p *program) { p.acceptAll(p.sharer()) },
	"share group, Run":         func(p *program) { p.run(p.sharer(), failOnce(), consumer.DeadLetter("dead")) },
	"Run":                      func(p *program) { p.run(p.member(p.traced(otelkafka.Keys())), failOnce()) },
	"Run with NewTraces":       func(p *program) { p.run(p.member(p.traced(otelkafka.NewTraces())), succeed) },
	"Run traced twice":         func(p *program) { p.run(p.member(p.traced(), p.traced()), succeed) },
	"Run in a span":            runInASpan,
	"Run with a panic":         runWithAPanic,
	"RunBatches":               runBatches,
	"typed":                    runTyped,
	"typed, with samples":      decodeWithSamples,
	"Rack":                     runInARack,
	"new leader":               runWithANewLeader,
	"retries":                  func(p *program) { p.retry(p.traced()) },
	"retries of other members": retryForOthers,
	"interceptor before":       func(p *program) { p.retry(consumer.Intercept(rename), p.traced()) },
	"interceptor after":        func(p *program) { p.retry(p.traced(), consumer.Intercept(rename)) },
	"interceptors replaced":    func(p *program) { p.retry(p.traced(), replaceInterceptors) },
	"interceptors wrapped":     func(p *program) { p.retry(p.traced(), wrapInterceptor) },
	"transactions":             commitAndAbort,
	"Pipe":                     pipe,
	"PipeBatches":              pipeBatches,
	"Transform":                transform,
	"TransformBatches":         transformBatches,
	"stream":                   countInAStream,
}

var errBad = errors.New("bad order")

// failOnce returns a handler whose first call fails.
func failOnce() consumer.Handler {
	failures := make(chan error, 1)
	failures <- errBad
	close(failures)
	return func(_ context.Context, r consumer.Record) error {
		if r.Offset > 0 {
			return nil
		}
		return <-failures
	}
}

// spoil edits the headers of a record in place, appends to them, and fails.
func spoil(_ context.Context, r consumer.Record) error {
	if len(r.Headers) > 0 {
		r.Headers[0] = producer.Header{Key: "spoiled"}
	}
	r.Headers = append(r.Headers, producer.Header{Key: "appended"})
	return errBad
}

func rename(r *consumer.Record) {
	r.Key = append([]byte("new-"), r.Key...)
	if r.Offset == 1 {
		r.Topic = "renamed"
	}
}

func replaceInterceptors(c *consumer.Config) { c.Interceptors = []consumer.Interceptor{rename} }

func wrapInterceptor(c *consumer.Config) {
	count := c.Interceptors[0]
	c.Interceptors[0] = func(r *consumer.Record) {
		if r.Offset > 0 {
			count(r)
		}
	}
}

func sendInEachWay(p *program) {
	to := p.producer(otelkafka.Producer(p.cl, append(p.opts, otelkafka.Keys())...))
	for _, d := range []sdktrace.SamplingDecision{sdktrace.Drop, sdktrace.RecordOnly, sdktrace.RecordAndSample} {
		send := func(r producer.Record) error {
			_, err := to.Send(p.deciding(d), r)
			return err
		}
		require.NoError(p, send(producer.Record{Topic: "bills", Key: []byte("k"), Value: []byte("bill")}))
		require.NoError(p, send(producer.Record{Topic: "bills", Key: []byte{0xff}}))
		require.Error(p, send(producer.Record{Topic: "bills", Value: make([]byte, 6000)}), "the broker rejects it")
		require.Error(p, send(producer.Record{Topic: "bills", Value: make([]byte, 2<<20)}), "it is never sent")
		require.Error(p, send(producer.Record{}))
	}
	for r, err := range p.reader(consumer.UntilEnd()).Records(p.Context()) {
		require.NoError(p, err)
		before := slices.Clone(r.Headers)
		require.NoError(p, to.Submit(p.Context(), r.Forward("bills"), nil))
		require.Equal(p, before, r.Headers)
	}
	require.NoError(p, to.Close())
}

// rerouting sends each record to bills.
type rerouting struct{ stripping }

func (rerouting) OnSend(ctx context.Context, r *producer.Record) (context.Context, error) {
	r.Topic = "bills"
	return ctx, nil
}

func sendToAChangedTopic(p *program) {
	to := p.producer(otelkafka.Producer(p.cl, p.opts...), producer.Intercept(rerouting{}))
	for _, d := range []sdktrace.SamplingDecision{sdktrace.Drop, sdktrace.RecordAndSample} {
		_, err := to.Send(p.deciding(d), producer.Record{Topic: "orders", Value: []byte("bill")})
		require.NoError(p, err)
	}
}

// reportCount shows that a record is counted when the program has it, and no later record is.
func (p *program) reportCount(r consumer.Record) {
	p.reportMetrics("at offset "+strconv.FormatInt(r.Offset, 10), "messaging.client.consumed")
}

func readRecords(p *program) {
	c := p.job()
	for r, err := range c.Records(p.Context()) {
		require.NoError(p, err)
		p.reportCount(r)
		break
	}
	for r, err := range c.Records(p.Context()) {
		require.NoError(p, err)
		p.reportCount(r)
		require.NoError(p, c.Wrap(succeed)(p.Context(), r))
	}
}

func readPolls(p *program) {
	c := p.job()
	for _, n := range []int{2, 1} {
		list, err := c.Poll(p.Context(), 2)
		require.NoError(p, err)
		require.Len(p, list, n)
		p.reportCount(list[n-1])
	}
}

func readBatches(p *program) {
	for b, err := range p.job().Batches(p.Context()) {
		require.NoError(p, err)
		require.Len(p, slices.Collect(b.Records()), orders)
		for r := range b.Records() { // a second loop counts again
			p.reportCount(r)
			break
		}
	}
}

func readClaims(p *program) {
	c := p.job()
	require.NoError(p, c.Serve(p.Context(), func(ctx context.Context, claim *consumer.Claim) error {
		for r, err := range claim.Records(ctx) {
			if err := errors.Join(err, c.Wrap(succeed)(ctx, r)); err != nil {
				return err
			}
		}
		return nil
	}))
}

func readTable(p *program) {
	table, err := consumer.NewTable(p.Context(), p.cl, "orders", consumer.String, consumer.String, p.traced())
	require.NoError(p, err)
	require.Equal(p, 2, table.Len())
	table.Close()
}

func (p *program) acceptAll(c *consumer.Consumer) {
	n := 0
	for d, err := range c.Deliveries(p.Context()) {
		require.NoError(p, err)
		d.Accept()
		n++
		if n == orders {
			break
		}
	}
}

func runInASpan(p *program) {
	for _, d := range []sdktrace.SamplingDecision{sdktrace.Drop, sdktrace.RecordAndSample} {
		ctx, span := p.traces.Tracer("").Start(p.deciding(d), "job")
		c := p.reader(p.traced(), consumer.Group("job-"+strconv.Itoa(int(d))), consumer.UntilEnd())
		require.NoError(p, c.Run(ctx, succeed, consumer.Concurrency(1)))
		span.End()
	}
}

func runWithAPanic(p *program) {
	c := p.reader(p.traced(), consumer.UntilEnd())
	for r, err := range c.Records(p.Context()) {
		require.NoError(p, err)
		require.Panics(p, func() { _ = c.Wrap(func(context.Context, consumer.Record) error { panic("bug") })(p.Context(), r) })
	}
}

func runBatches(p *program) {
	ctx, span := p.traces.Tracer("").Start(p.Context(), "job")
	defer span.End()
	handle := failOnce()
	require.NoError(p, p.job().RunBatches(ctx, func(ctx context.Context, batch []consumer.Record) error {
		return handle(ctx, batch[0])
	}, consumer.Concurrency(1)))
}

func runTyped(p *program) {
	c := consumer.NewTyped(p.job(), consumer.String, consumer.Int32) // only "book" has four bytes
	require.NoError(p, c.Run(p.Context(), func(context.Context, consumer.TypedRecord[string, int32]) error { return nil },
		consumer.Concurrency(1), consumer.DeadLetter("dead")))
}

// doubt is the error of a decoder that cannot tell an outage from a bad record.
type doubt struct{ error }

func (doubt) InDoubt() bool   { return true }
func (d doubt) Unwrap() error { return d.error }

// decodeWithSamples has a decoder that is shown other records. Those that it cannot decode pass the interceptors.
func decodeWithSamples(p *program) {
	decode := func(_ string, _ consumer.Headers, data []byte) (int, error) {
		if string(data) == "book" {
			return 0, doubt{consumer.Unavailable(errBad)}
		}
		return 0, errBad
	}
	c := p.reader(p.traced())
	list, err := c.Poll(p.Context(), 1)
	require.NoError(p, err)
	_, err = consumer.NewTyped(c, consumer.String, decode).Decode(list[0])
	require.ErrorIs(p, err, errBad)
}

func runInARack(p *program) {
	require.NoError(p, p.cl.Close())
	p.cl = p.client(client.Rack("west"))
	p.sendOrders()
	p.run(p.member(p.traced()), succeed)
}

// runWithANewLeader keeps one producer and one consumer, so that both have seen the old leader.
func runWithANewLeader(p *program) {
	to, c := p.producer(otelkafka.Producer(p.cl, p.opts...)), p.member(p.traced())
	for _, leader := range []int32{1, 2, 1} {
		require.NoError(p, p.k.MoveLeader(p.Context(), "orders", 0, leader))
		for _, d := range []sdktrace.SamplingDecision{sdktrace.Drop, sdktrace.RecordAndSample} {
			_, err := to.Send(p.deciding(d), producer.Record{Topic: "orders", Value: []byte("ink")})
			require.NoError(p, err)
		}
		p.run(c, succeed)
	}
}

// retry takes each order through a retry topic to the dead letters, with a handler that edits its headers.
func (p *program) retry(opts ...consumer.Option) {
	p.run(p.member(opts...), spoil, consumer.RetryTopic("retry", 12*time.Second), consumer.DeadLetter("dead"))
}

// retryForOthers gets one retry of a traced member of v0.6.0, which is counted, and one of a member without interceptors.
func retryForOthers(p *program) {
	to := p.producer()
	for offset, more := range []producer.Headers{{{Key: "__dlq.errors.raw", Value: []byte("true")}}, nil} {
		failed := producer.Headers{
			{Key: consumer.HeaderDeadTopic, Value: []byte("orders")}, {Key: consumer.HeaderDeadPartition, Value: []byte("0")},
			{Key: consumer.HeaderDeadOffset, Value: []byte(strconv.Itoa(offset))}, {Key: consumer.HeaderDeadGroup, Value: []byte("billing")},
			{Key: consumer.HeaderDeadCount, Value: []byte("1")}, {Key: consumer.HeaderDeadMessage, Value: []byte("bad")},
		}
		_, err := to.Send(p.Context(), producer.Record{Topic: "retry", Value: []byte("again"), Headers: slices.Concat(failed, more)})
		require.NoError(p, err)
	}
	p.run(p.member(p.traced()), succeed, consumer.RetryTopic("retry", 12*time.Second))
}

func commitAndAbort(p *program) {
	s := p.session()
	for _, outcome := range []error{nil, errBad} {
		err := s.Do(p.Context(), func(ctx context.Context, tx *txn.Tx) error {
			_, err := tx.Send(ctx, producer.Record{Topic: "orders", Value: []byte("ink")})
			return errors.Join(err, outcome)
		})
		require.ErrorIs(p, err, outcome)
	}
	p.run(p.member(p.traced(), consumer.Isolation(consumer.ReadCommitted)), succeed)
}

// bill forwards the first order, and fails for the second. The offset of a further output would depend on when a
// transaction ends.
func bill(ctx context.Context, r consumer.Record) ([]producer.Record, error) {
	switch r.Offset {
	case 0:
		return []producer.Record{r.Forward("bills")}, nil
	case 1:
		return nil, consumer.Permanent(spoil(ctx, r))
	}
	return nil, nil
}

func pipe(p *program) {
	handle := func(ctx context.Context, tx *txn.Tx, r consumer.Record) error {
		out, err := bill(ctx, r)
		if len(out) == 0 {
			return err
		}
		_, err = tx.Send(ctx, out[0])
		return err
	}
	p.forAMinute(func(ctx context.Context) error {
		return p.session().Pipe(ctx, p.member(p.traced()), handle, txn.DeadLetter("dead"))
	})
}

func pipeBatches(p *program) {
	handle := func(ctx context.Context, tx *txn.Tx, batch []consumer.Record) error {
		if i := slices.IndexFunc(batch, func(r consumer.Record) bool { return r.Offset == 1 }); i >= 0 {
			return consumer.BatchErrors{i: consumer.Permanent(spoil(ctx, batch[i]))}
		}
		_, err := tx.Send(otelkafka.Extract(ctx, batch[0]), batch[0].Forward("bills"))
		return err
	}
	p.forAMinute(func(ctx context.Context) error {
		return p.session().PipeBatches(ctx, p.member(p.traced()), handle, txn.DeadLetter("dead"))
	})
}

func transform(p *program) {
	p.forAMinute(func(ctx context.Context) error {
		return p.session().Transform(ctx, p.member(p.traced()), bill, consumer.Concurrency(1), consumer.DeadLetter("dead"))
	})
}

func transformBatches(p *program) {
	handle := func(_ context.Context, batch []consumer.Record) (out [][]producer.Record, _ error) {
		for _, r := range batch {
			out = append(out, []producer.Record{r.Forward("bills")})
		}
		return out, nil
	}
	p.forAMinute(func(ctx context.Context) error {
		return p.session().TransformBatches(ctx, p.member(p.traced()), handle, consumer.Concurrency(1))
	})
}

func countInAStream(p *program) {
	_, err := otelkafka.Streams(p.cl, p.opts...)
	require.NoError(p, err)
	app := stream.New("shop")
	input := stream.From[string, string](app, "orders")
	input.To("bills")
	input.Count("counts")

	ctx, stop := context.WithCancel(p.Context())
	ended := make(chan error)
	go func() { ended <- app.Run(ctx, p.cl) }()
	time.Sleep(time.Minute)
	p.reportMetrics("running", "kafka.stream")
	stop()
	require.ErrorIs(p, <-ended, context.Canceled)
}
