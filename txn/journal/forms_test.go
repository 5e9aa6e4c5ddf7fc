package journal

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/txn/stream"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// This file runs every form of handler against every kind of error. It is in this package because only its tests have a
// database for the journal.

// bench is what a form needs to read the one record of "input".
type bench struct {
	*shop
	ctx        context.Context
	deadLetter string
	handle     func(context.Context) error
	wrapped    atomic.Int64 // calls of the middleware

	hasEvents                bool // the form has a consumer with OnEvent
	failedEvents, deadEvents atomic.Int64
}

func (b *bench) consumer(opts ...consumer.Option) *consumer.Consumer {
	if opts == nil {
		opts = []consumer.Option{consumer.Group("g"), consumer.From(consumer.Earliest),
			consumer.MaxPollInterval(20 * time.Second)}
	}
	count := consumer.Use(func(next consumer.Handler) consumer.Handler {
		return func(ctx context.Context, r consumer.Record) error { b.wrapped.Add(1); return next(ctx, r) }
	})
	b.hasEvents = true
	opts = append(opts, consumer.Topics("input"), consumer.MaxWait(5*time.Second), count, consumer.OnEvent(b.countEvent))
	c, err := consumer.New(b.cl, opts...)
	require.NoError(b.t, err)
	return c
}

func (b *bench) countEvent(e consumer.Event) {
	switch e.Kind {
	case consumer.EventFailed:
		b.failedEvents.Add(1)
	case consumer.EventDeadLetter:
		b.deadEvents.Add(1)
	default:
		return
	}
	assert.Equal(b.t, "input", e.Topic)
	assert.ErrorIs(b.t, e.Err, errHandler)
}

// reports counts what a form has reported.
type reports struct{ retries, deadLetters int64 }

// checkReports compares the counters and the events with what has happened.
func (b *bench) checkReports(want reports) {
	m := b.cl.Metrics()
	assert.Equal(b.t, want, reports{m.RecordRetries, m.DeadLetters}, "the client's counters")
	var byTopic reports
	for _, row := range m.Topics {
		// A stream counts for its application, without a topic.
		if row.Group == "app" || (row.Topic == "input" && row.Group != "") {
			byTopic.retries += row.RecordRetries
			byTopic.deadLetters += row.DeadLetters
		}
	}
	assert.Equal(b.t, want, byTopic, "the counters by topic")

	if b.hasEvents {
		assert.Equal(b.t, want, reports{b.failedEvents.Load(), b.deadEvents.Load()}, "the events")
	}
}

func (b *bench) refusedCalls() (n int64) {
	for _, row := range b.cl.Metrics().Topics {
		n += row.RefusedCalls
	}
	return n
}

func (b *bench) typed() *consumer.Typed[string, string] {
	return consumer.NewTyped(b.consumer(), consumer.String, consumer.String)
}

func (b *bench) session() *txn.Session {
	s, err := txn.New(b.ctx, b.cl, "pipe")
	require.NoError(b.t, err)
	return s
}

func (b *bench) decode(string, consumer.Headers, []byte) (string, error) {
	return "", b.handle(context.Background())
}

func handlerOf[R any](b *bench) func(context.Context, R) error {
	return func(ctx context.Context, _ R) error { return b.handle(ctx) }
}

func txHandlerOf[T, R any](b *bench) func(context.Context, T, R) error {
	return func(ctx context.Context, _ T, _ R) error { return b.handle(ctx) }
}

func transformerOf[R any](b *bench) func(context.Context, R) ([]producer.Record, error) {
	return func(ctx context.Context, _ R) ([]producer.Record, error) { return nil, b.handle(ctx) }
}

type typedRecord = consumer.TypedRecord[string, string]

// The rows of the manual's table.
const (
	rowRun         = "`Run`, `RunBatches`, `Session.Transform`, `Session.TransformBatches`"
	rowShare       = "`Run` in a share group"
	rowPipe        = "`Pipe`, `PipeBatches`, `PipeTyped`"
	rowJournal     = "`Journal.Pipe`, `Journal.PipeBatches`"
	rowStream      = "a stream"
	rowDecoder     = "the decoder of a typed `Run` or transform"
	rowPipeDecoder = "the decoder of `PipeTyped`"
	rowTable       = "the decoder of `NewTable`"
)

var forms = []struct {
	row, name  string
	middleware bool
	run        func(b *bench) error
}{
	{rowRun, "Run", true, func(b *bench) error {
		return b.consumer().Run(b.ctx, handlerOf[consumer.Record](b), consumer.DeadLetter(b.deadLetter))
	}},
	{rowRun, "RunBatches", false, func(b *bench) error {
		return b.consumer().RunBatches(b.ctx, handlerOf[[]consumer.Record](b), consumer.DeadLetter(b.deadLetter))
	}},
	{rowRun, "Typed.Run", true, func(b *bench) error {
		return b.typed().Run(b.ctx, handlerOf[typedRecord](b), consumer.DeadLetter(b.deadLetter))
	}},
	{rowRun, "Typed.RunBatches", false, func(b *bench) error {
		return b.typed().RunBatches(b.ctx, handlerOf[[]typedRecord](b), consumer.DeadLetter(b.deadLetter))
	}},
	{rowRun, "Transform", true, func(b *bench) error {
		return b.session().Transform(b.ctx, b.consumer(), transformerOf[consumer.Record](b), consumer.DeadLetter(b.deadLetter))
	}},
	{rowRun, "TransformBatches", false, func(b *bench) error {
		handle := func(ctx context.Context, batch []consumer.Record) ([][]producer.Record, error) {
			return make([][]producer.Record, len(batch)), b.handle(ctx)
		}
		return b.session().TransformBatches(b.ctx, b.consumer(), handle, consumer.DeadLetter(b.deadLetter))
	}},
	{rowRun, "TransformTyped", true, func(b *bench) error {
		return txn.TransformTyped(b.ctx, b.session(), b.typed(), transformerOf[typedRecord](b), consumer.DeadLetter(b.deadLetter))
	}},
	{rowShare, "share group", true, func(b *bench) error {
		c := b.consumer(consumer.ShareGroup("q"), consumer.Use(b.withGoodJobs))
		return c.Run(b.ctx, handlerOf[consumer.Record](b), consumer.DeadLetter(b.deadLetter))
	}},
	{rowPipe, "Pipe", true, func(b *bench) error {
		return b.session().Pipe(b.ctx, b.consumer(), txHandlerOf[*txn.Tx, consumer.Record](b), txn.DeadLetter(b.deadLetter))
	}},
	{rowPipe, "PipeBatches", false, func(b *bench) error {
		handle := txHandlerOf[*txn.Tx, []consumer.Record](b)
		return b.session().PipeBatches(b.ctx, b.consumer(), handle, txn.DeadLetter(b.deadLetter))
	}},
	{rowPipe, "PipeTyped", true, func(b *bench) error {
		handle := txHandlerOf[*txn.Tx, typedRecord](b)
		return txn.PipeTyped(b.ctx, b.session(), b.typed(), handle, txn.DeadLetter(b.deadLetter))
	}},
	{rowJournal, "Journal.Pipe", true, func(b *bench) error {
		j := b.open()
		defer j.abandon()
		return j.Pipe(b.ctx, b.consumer(), txHandlerOf[*Tx, consumer.Record](b), consumer.DeadLetter(b.deadLetter))
	}},
	{rowJournal, "Journal.PipeBatches", false, func(b *bench) error {
		j := b.open()
		defer j.abandon()
		return j.PipeBatches(b.ctx, b.consumer(), txHandlerOf[*Tx, []consumer.Record](b), consumer.DeadLetter(b.deadLetter))
	}},
	{rowStream, "stream", false, func(b *bench) error { return b.stream(false) }},
	{rowStream, "stream that has written", false, func(b *bench) error { return b.stream(true) }},
	{rowDecoder, "decoder of Run", true, func(b *bench) error {
		nop := func(context.Context, typedRecord) error { return nil }
		return consumer.NewTyped(b.consumer(), consumer.String, b.decode).Run(b.ctx, nop, consumer.DeadLetter(b.deadLetter))
	}},
	{rowPipeDecoder, "decoder of PipeTyped", true, func(b *bench) error {
		nop := func(context.Context, *txn.Tx, typedRecord) error { return nil }
		c := consumer.NewTyped(b.consumer(), consumer.String, b.decode)
		return txn.PipeTyped(b.ctx, b.session(), c, nop, txn.DeadLetter(b.deadLetter))
	}},
	{rowDecoder, "decoder of TransformTyped", true, func(b *bench) error {
		nop := func(context.Context, typedRecord) ([]producer.Record, error) { return nil, nil }
		c := consumer.NewTyped(b.consumer(), consumer.String, b.decode)
		return txn.TransformTyped(b.ctx, b.session(), c, nop, consumer.DeadLetter(b.deadLetter))
	}},
	{rowTable, "decoder of a table", false, func(b *bench) error {
		_, err := consumer.NewTable(b.ctx, b.cl, "input", consumer.String, b.decode)
		return err
	}},
}

// withGoodJobs lets ten other jobs succeed between the attempts. They must not change the fate of the job.
func (b *bench) withGoodJobs(next consumer.Handler) consumer.Handler {
	return func(ctx context.Context, r consumer.Record) error {
		if r.Offset > 0 {
			return nil
		}
		err := next(ctx, r)
		if consumer.Attempt(ctx) == 2 {
			b.writeInput("good", 10)
		}
		return err
	}
}

// stream runs an application. If its handler writes before it fails, each failure aborts the transaction.
func (b *bench) stream(writes bool) error {
	app := stream.New("app", stream.DeadLetter(b.deadLetter))
	stream.Map(stream.From[string, string](app, "input"), func(r stream.Record[string, string], emit func(string)) error {
		if writes {
			emit(r.Value)
		}
		return b.handle(r.Context())
	}).To("orders")
	return app.Run(b.ctx, b.cl)
}

const (
	retryDelay = 3 * time.Second
	outage     = 30 * time.Second // longer than MaxPollInterval
)

var errHandler = errors.New("the handler has failed")

// kinds are the columns of the manual's table.
var kinds = []error{errHandler, consumer.RetryAfter(errHandler, retryDelay), consumer.Permanent(errHandler),
	consumer.Unavailable(errHandler), consumer.Busy(errHandler)}

// try lets a form's handler fail with failure for good, or until an outage is over. It describes what has happened.
func try(t *testing.T, run func(*bench) error, deadLetter string, middleware bool, failure error) (cell string) {
	synctest.Test(t, func(t *testing.T) {
		s := newShop(t, fakebroker.Topic("dead", 1))
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Second)
		defer cancel()
		var mu sync.Mutex
		var calls []time.Time
		var attempts []int
		up, done := time.Now().Add(outage), false
		b := &bench{shop: s, ctx: ctx, deadLetter: deadLetter, handle: func(ctx context.Context) error {
			mu.Lock()
			defer mu.Unlock()
			calls, attempts = append(calls, time.Now()), append(attempts, consumer.Attempt(ctx))
			done = consumer.IsUnavailable(failure) && time.Now().After(up)
			if done {
				return nil
			}
			return failure
		}}
		p, err := producer.New(s.cl)
		require.NoError(t, err)
		sent := make(chan struct{})
		defer func() { <-sent }() // a form may end before the producer has its response
		time.AfterFunc(6*time.Second, func() {
			defer close(sent)
			_, err := p.Send(ctx, producer.Record{Topic: "input", Key: []byte("k"), Value: []byte("v")})
			assert.NoError(t, err)
		})
		if !middleware {
			time.Sleep(7 * time.Second)
		}
		err = run(b)
		synctest.Wait() // for the events
		mu.Lock()
		defer mu.Unlock()
		require.Equal(t, middleware, b.wrapped.Load() == int64(len(calls)), "the middleware wraps each call")
		if len(calls) == 0 {
			require.ErrorContains(t, err, "needs a dead-letter topic")
			cell = "does not start"
			return
		}
		if done {
			require.Equal(t, 1, slices.Max(attempts), "an outage counts no attempt")
			require.NotErrorIs(t, err, errHandler)
			require.NotErrorIs(t, err, consumer.ErrStalled)
			b.checkReports(reports{})
			if refused := b.refusedCalls(); refused > 0 {
				require.EqualValues(t, len(calls)-1, refused)
				require.Less(t, len(calls), 50, "the rests get longer")
				cell = "one worker waits"
				return
			}
			require.Less(t, len(calls), 15, "the probes back off")
			cell = "waits"
			return
		}
		for i := range calls {
			require.Equal(t, i+1, attempts[i])
			if i > 0 && consumer.RetryDelay(failure) > 0 {
				require.WithinRange(t, calls[i], calls[i-1].Add(retryDelay), calls[i-1].Add(2*retryDelay))
			}
		}
		fate := "dropped"
		if errors.Is(err, errHandler) {
			fate = "ends"
		} else if s.hasDeadLetter() {
			fate = "DLQ"
		}
		want := reports{retries: int64(len(calls) - 1)}
		if fate == "DLQ" {
			want.deadLetters = 1
		}
		b.checkReports(want)
		cell = fmt.Sprintf("%d, %s", len(calls), fate)
	})
	return cell
}

func (s *shop) hasDeadLetter() bool {
	c, err := consumer.New(s.cl, consumer.Topics("dead"), consumer.From(consumer.Earliest), consumer.UntilEnd(),
		consumer.Isolation(consumer.ReadCommitted))
	require.NoError(s.t, err)
	list, _ := c.Poll(s.t.Context(), 0)
	return len(list) == 1
}

func TestAPipeReportsADeadLetterOnlyAfterItsCommit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		s := newShop(t, fakebroker.Topic("dead", 1))
		b := &bench{shop: s, ctx: ctx, handle: func(context.Context) error { return consumer.Permanent(errHandler) }}
		p, err := producer.New(s.cl)
		require.NoError(t, err)
		_, err = p.Send(ctx, producer.Record{Topic: "input"})
		require.NoError(t, err)
		s.k.Inject(fault.On(wire.KeyEndTxn).Delay(10 * time.Second))

		session, c := b.session(), b.consumer()
		var running sync.WaitGroup
		running.Go(func() {
			err := session.Pipe(ctx, c, txHandlerOf[*txn.Tx, consumer.Record](b), txn.DeadLetter("dead"))
			assert.NotErrorIs(t, err, errHandler)
		})
		sent := func() bool { return s.cl.Metrics().SentRecords == 2 }
		require.Eventually(t, sent, time.Minute, 100*time.Millisecond, "the input and its dead letter")
		time.Sleep(5 * time.Second)
		b.checkReports(reports{})

		time.Sleep(10 * time.Second)
		b.checkReports(reports{deadLetters: 1})
		cancel()
		running.Wait()
	})
}

// outcomes has what the table of handler-errors.md and its exceptions mean for each form. A cell has the attempts, and what
// follows the last one.
const outcomes = `
| API | err | RetryAfter | Permanent | Unavailable | Busy |
|---|---|---|---|---|---|
| Run, RunBatches, Session.Transform, Session.TransformBatches | 10, ends | 10, ends | 1, ends | waits | one worker waits |
| … with DeadLetter | 10, DLQ | 10, DLQ | 1, DLQ | waits | one worker waits |
| Run in a share group | does not start | does not start | does not start | does not start | does not start |
| … with DeadLetter | 5, DLQ | 5, DLQ | 1, DLQ | waits | one worker waits |
| Pipe, PipeBatches, PipeTyped | 1, ends | 10, ends | 1, ends | waits | waits |
| … with DeadLetter | 10, DLQ | 10, DLQ | 1, DLQ | waits | waits |
| Journal.Pipe, Journal.PipeBatches | 1, ends | 10, ends | 1, ends | waits | one worker waits |
| … with DeadLetter | 10, DLQ | 10, DLQ | 1, DLQ | waits | one worker waits |
| a stream | 1, ends | 10, ends | 1, ends | waits | waits |
| … with DeadLetter | 1, ends | 10, DLQ | 1, DLQ | waits | waits |
| the decoder of a typed Run or transform | 1, ends | 1, ends | 1, ends | waits | one worker waits |
| … with DeadLetter | 1, DLQ | 1, DLQ | 1, DLQ | waits | one worker waits |
| the decoder of PipeTyped | 1, ends | 1, ends | 1, ends | waits | waits |
| … with DeadLetter | 1, DLQ | 1, DLQ | 1, DLQ | waits | waits |
| the decoder of NewTable | 1, ends | 1, ends | 1, ends | waits | waits |
`

func TestEveryFormTreatsEveryErrorAsTheManualSays(t *testing.T) {
	wiretest.LongTest(t)
	oneOfEachRow := []string{"Run", "share group", "PipeTyped", "Journal.Pipe", "stream that has written",
		"decoder of TransformTyped", "decoder of PipeTyped", "decoder of a table"}
	for _, form := range forms {
		if !wiretest.Effort(t, slices.Contains(oneOfEachRow, form.name), true) {
			continue
		}
		t.Run(form.name, func(t *testing.T) {
			row := func(deadLetter string) (cells string) {
				for _, failure := range kinds {
					cells += " " + try(t, form.run, deadLetter, form.middleware, failure) + " |"
				}
				return cells + "\n"
			}
			want := "| " + form.row + " |" + row("")
			if form.row != rowTable {
				want += "| … with DeadLetter |" + row("dead")
			}
			require.Contains(t, outcomes, strings.ReplaceAll(want, "`", ""))
		})
	}
}
