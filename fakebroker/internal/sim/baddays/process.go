//go:build explore

package baddays

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"regexp"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/sasl"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker/internal/days"
)

// process is one process of a program, and what the person on call can see of it.
type process struct {
	*days.Process
	cell     *Cell
	number   int
	client   *client.Client
	consumer atomic.Pointer[consumer.Consumer]
	worked   atomic.Int64 // when it last finished a record

	// The cell's mutex protects these.
	log       []line
	samples   []sample
	failures  []failure
	connected time.Duration // when a broker first responded; 0 if none has
	final     client.Metrics
}

// line is a line of the log.
type line struct {
	at      time.Duration
	level   slog.Level
	message string
	attrs   []slog.Attr
}

// String returns the message and the attributes.
func (l line) String() string { return fmt.Sprint(l.message, " ", l.attrs) }

// sample has the probes and metrics of one moment.
type sample struct {
	at          time.Duration
	ready, live bool
	problems    string
	idle        time.Duration // since the process last finished a record
	metrics     client.Metrics
}

// failure is the error of a call that gave up.
type failure struct {
	at  time.Duration
	err error
}

// Interval is the time between two samples of a process.
const Interval = 10 * time.Second

var errNotLive = errors.New("restarted, because the liveness probe fails")

// runProcess is the main function of each program.
func (c *Cell) runProcess(ctx context.Context, of *days.Process) error {
	p := &process{Process: of, cell: c}
	p.worked.Store(int64(of.Started))
	c.locked(func() {
		c.processes = append(c.processes, p)
		p.number = len(c.processes)
	})
	opts := []client.Option{client.Cluster(of), client.Logger(slog.New(logger{p: p})), client.Jitter(uint64(p.number))}
	if c.day.is("expired_login") {
		opts = append(opts, client.SASL(sasl.SCRAM256(sasl.User(group, group))))
	}
	if c.tls != nil {
		opts = append(opts, client.TLS(c.tls))
	}
	var err error
	p.client, err = client.New(opts...)
	if err != nil {
		return err
	}

	ctx, stop := context.WithCancelCause(ctx)
	var probes sync.WaitGroup
	probes.Go(func() { p.probe(ctx, stop) })
	err = c.program.main(p, ctx)
	if errors.Is(context.Cause(ctx), errNotLive) {
		err = errNotLive
	}
	stop(nil)
	probes.Wait()

	_ = p.client.Close() // each record has had its own result
	c.locked(func() { p.final = p.client.Metrics() })
	return err
}

// probe samples the process until ctx ends. It restarts the process only on the day on which that is the cure, so that
// a wrong probe hides nothing else.
func (p *process) probe(ctx context.Context, restart context.CancelCauseFunc) {
	var requests sync.WaitGroup
	defer requests.Wait()
	for days.Sleep(ctx, p.cell.untilSample()) {
		s := sample{at: p.Run.Now(), live: p.client.Live() == nil, metrics: p.client.Metrics()}
		s.idle = s.at - time.Duration(p.worked.Load())
		if c := p.consumer.Load(); c != nil {
			s.live = s.live && isLive(c)
		}
		if watch := p.cell.table.Watch; watch != nil {
			watch(p.cell, p.number, p.client)
		}
		if !s.live && p.cell.day.is("hung_call") {
			restart(errNotLive)
		}
		requests.Go(func() { p.checkReadiness(ctx, s) })
	}
}

// checkReadiness completes a sample.
func (p *process) checkReadiness(ctx context.Context, s sample) {
	limited, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	h := p.client.Health(limited)
	s.ready = h.OK
	s.problems = fmt.Sprint(h.Err, h.Problems)
	p.cell.locked(func() {
		if ctx.Err() == nil {
			p.samples = append(p.samples, s)
		}
		if h.Err == nil && p.connected == 0 {
			p.connected = p.Run.Now()
		}
	})
}

// newConsumer is consumer.New for the recipes.
func (p *process) newConsumer(cl *client.Client, opts ...consumer.Option) (*consumer.Consumer, error) {
	opts = append(opts, consumer.MaxWait(2*time.Second)) // empty fetches are most of a cell's cost
	c, err := consumer.New(cl, opts...)
	p.consumer.Store(c)
	return c, err
}

func (p *process) handle(ctx context.Context, r consumer.Record) error {
	return p.insert(ctx, []consumer.Record{r})
}

// insert writes records to the database, all or none.
func (p *process) insert(ctx context.Context, batch []consumer.Record) error {
	if err := p.tryDatabase(ctx, batch); err != nil {
		return err
	}
	if p.cell.program.output != "" {
		p.Done("") // the moment for a kill; the output shows what is done
		return nil
	}
	for _, r := range batch {
		p.Done(idOf(r))
	}
	return nil
}

// tryDatabase returns the error that the day has for these records, if any.
func (p *process) tryDatabase(ctx context.Context, batch []consumer.Record) error {
	c := p.cell
	c.attempts.Add(int64(len(batch)))
	for _, r := range batch {
		rec := c.Run.Find(idOf(r))
		if rec == nil || c.day.call == nil || !c.Run.Troubled() {
			continue
		}
		if err := c.day.call(ctx, c, rec); err != nil {
			c.note(rec, func(f *fate) { f.permanent = f.permanent || consumer.IsPermanent(err) })
			return err
		}
	}
	if !days.Sleep(ctx, 2*time.Millisecond) {
		return ctx.Err()
	}

	p.worked.Store(int64(c.Run.Now()))
	return nil
}

var idPattern = regexp.MustCompile(`(?:order|ORDER)-(\d+)`)

func idOf(r consumer.Record) string {
	if m := idPattern.FindSubmatch(r.Value); m != nil {
		return string(m[1])
	}
	return ""
}

// result notes what the caller of a producer was told.
func (p *process) result(rec *days.Record, err error) {
	if err == nil {
		return
	}
	f := failure{p.Run.Now(), err}
	p.cell.note(rec, func(fate *fate) {
		fate.failure = f
		if !p.Killed() {
			p.failures = append(p.failures, f)
		}
	})
}

// logger collects the log of a process.
type logger struct {
	p     *process
	attrs []slog.Attr
}

// Enabled implements slog.Handler.
func (l logger) Enabled(_ context.Context, level slog.Level) bool {
	return level >= slog.LevelInfo && !l.p.Killed()
}

// Handle implements slog.Handler.
func (l logger) Handle(_ context.Context, r slog.Record) error {
	attrs := slices.AppendSeq(slices.Clone(l.attrs), r.Attrs)
	l.p.cell.locked(func() { l.p.log = append(l.p.log, line{l.p.Run.Now(), r.Level, r.Message, attrs}) })
	return nil
}

// WithAttrs implements slog.Handler.
func (l logger) WithAttrs(attrs []slog.Attr) slog.Handler {
	return logger{l.p, slices.Concat(l.attrs, attrs)}
}

// WithGroup implements slog.Handler.
func (l logger) WithGroup(string) slog.Handler { return l }
