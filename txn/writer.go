package txn

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/client"
	clientseam "github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/txn/internal/writing"
)

// Writer writes lists of records atomically, for example from HTTP handlers. Concurrent calls of [Writer.Send] share a
// transaction, so one writer is enough for the whole program. All methods may be called from any goroutine.
//
// Unlike a [Session], a writer needs no stable transactional id, and never has to be replaced. It commits no offsets.
type Writer struct {
	cl       *client.Client
	cfg      Config // ID is what the ids of the sessions begin with
	prefix   string
	checks   *writerChecks
	sessions [writing.Sessions]writerSession

	life    context.Context // of the workers; ends when Shutdown has no more calls to wait for
	end     context.CancelFunc
	workers clientseam.Goroutines

	mu        sync.Mutex
	m         writing.Machine
	byteLimit sizeLimit          // of the next transaction
	wrote     time.Duration      // how long the records of the last committed transaction have taken
	interrupt context.CancelFunc // ends the ctx of the newest transaction
	closing   bool               // no call joins any more
	drained   wait.Signal        // the machine has no calls
	detach    func()             // unregisters the writer from the client

	closeOnce   sync.Once
	closeErr    error
	closeCtx    context.Context // ends when the ctx of any Shutdown ends
	cancelClose context.CancelCauseFunc
}

// writerTimeout is a writer's transaction.timeout.ms. No successor has the id of a writer that has crashed, so
// consumers wait for this time, and for the coordinator's next check of its timeouts.
const writerTimeout = 10 * time.Second

// firstWriterLimit bounds the bytes of a writer's first transaction. It takes the default timeout on a link of 26 kB/s.
// With less, a burst would need several transactions in a row, and miss its deadlines if the brokers are slow.
const firstWriterLimit = 256 << 10

// NewWriter creates a writer. It does not connect until the first call of Send, so it also succeeds while Kafka is down.
// The error lists everything that is wrong with the configuration.
//
// The writer generates up to four transactional ids, which begin with prefix and a hyphen. So all instances of a
// service can use the same prefix. If the cluster has ACLs, the principal needs Write on the ids with that prefix.
//
// The options are those of a session, but the default of [TransactionTimeout] is 10 s.
func NewWriter(cl *client.Client, prefix string, opts ...Option) (*Writer, error) {
	cfg := DefaultConfig()
	cfg.Timeout = writerTimeout
	cfg.resolve(cl, prefix, opts)
	prefix = cfg.ID
	if prefix == "" {
		cfg.problems = append(cfg.problems, &client.FieldError{Key: "transactional.id",
			Reason: "the prefix is empty; pass the name of the service, which all its instances may share"})
	}
	cfg.ID += "-" + strings.ToLower(rand.Text()[:16]) // 80 bits, so that no two instances fence each other
	err := cfg.Validate()
	w := &Writer{cl: cl, cfg: cfg, prefix: prefix, byteLimit: sizeLimit{most: firstWriterLimit}}
	if err == nil {
		w.checks, err = newWriterChecks(cl, &w.cfg)
	}
	if err != nil {
		return nil, &Error{Class: Fenced, Op: "NewWriter", ID: prefix, Err: err}
	}
	cfg.warn(cl, cfg.lintOwn(false)) // a timeout may end a session, but the writer starts another

	for n := range w.sessions {
		w.sessions[n].init(cl, cfg, n)
	}
	w.life, w.end = context.WithCancel(context.Background())
	w.closeCtx, w.cancelClose = context.WithCancelCause(context.Background())
	w.attach()
	return w, nil
}

// attach registers the writer with the client, which then closes it. The lock makes a concurrent Close of the client
// wait until detach is set.
func (w *Writer) attach() {
	stopWaits := clientseam.WaitsFrom(w.cl, w.waits)
	w.mu.Lock()
	defer w.mu.Unlock()
	detach := clientseam.Attach(w.cl, clientseam.Session, w.Shutdown)
	w.detach = func() {
		stopWaits()
		detach()
	}
}

func (w *Writer) waits() (list []client.Wait) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, own := range w.m.Waits(time.Now()) {
		entry := transactionWait(w.cfg.ID)
		entry.Topic, entry.Partition = own.Topic, own.Partition
		entry.Since, entry.Err = own.Since, own.Err
		list = append(list, entry)
	}
	return list
}

// step calls event under the lock, and carries out the machine's effects. None of them blocks.
func (w *Writer) step(event func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	event()
	eff := w.m.Effects()
	for _, r := range eff.Results {
		r.Call.Owner.(*writerCall).result <- r
	}
	if eff.Interrupt {
		w.interrupt()
	}
	for _, p := range eff.Prepare {
		w.workers.Go(func() { w.prepare(p) })
	}
	if eff.Begin {
		t := newWriterTx(w, w.sessions[eff.Session].current.Load())
		t.fillsBatches, w.interrupt = w.wrote >= slowWriting, t.cancel
		w.workers.Go(t.run)
	}
	if w.closing && w.m.Calls() == 0 {
		w.drained.Notify()
	}
}

func (w *Writer) prepare(p writing.Prepare) {
	err := w.sessions[p.Session].prepare(w.life, p.Failures)
	w.step(func() {
		if err == nil {
			w.m.Prepared(p.Session)
		} else {
			w.m.PrepareFailed(time.Now(), p.Session, err, Class(err) == Fenced)
		}
	})
}

// Close finishes the calls of Send that are in progress, and stops the writer. Later calls fail with [ErrClosed], and
// so do those that still wait for buffer space, a topic or a leader. Close takes at most [client.CloseTimeout] (30 s).
// Closing the client also closes the writer in this way.
//
// Close returns an error if it had to give up calls, or if the broker has not confirmed the end of the last transaction.
func (w *Writer) Close() error {
	ctx, cancel := context.WithTimeout(context.Background(), w.cl.Config().CloseTimeout)
	defer cancel()
	return w.Shutdown(ctx)
}

// Shutdown is like [Writer.Close], but ctx sets the time limit. If ctx is already done, Shutdown does not wait. Close
// and Shutdown may be called several times, even concurrently. The earliest of their deadlines then applies to all of
// them, and they return the same error.
func (w *Writer) Shutdown(ctx context.Context) error {
	if ctx.Err() != nil {
		w.cancelClose(context.Cause(ctx))
	}
	defer context.AfterFunc(ctx, func() { w.cancelClose(context.Cause(ctx)) })()
	w.closeOnce.Do(func() { w.closeErr = w.shutDown(w.closeCtx) })
	return w.closeErr
}

func (w *Writer) shutDown(ctx context.Context) error {
	var drained <-chan struct{}
	w.step(func() { w.closing, drained = true, w.drained.Next() })
	errs := []error{w.checks.shutDown()}
	select {
	case <-drained:
	case <-ctx.Done():
	}

	cause := errWriterClosed
	if ctx.Err() != nil {
		cause = fmt.Errorf("%w: %w", cause, w.explain(ctx))
	}
	w.step(func() {
		if n := w.m.Calls(); n > 0 {
			errs = append(errs, fmt.Errorf("transaction %q: Close has given up %d calls of Send: %w", w.cfg.ID, n, cause))
		}
		w.m.Stop(cause)
	})
	w.end()
	_ = w.workers.Wait(context.Background()) // short: their ctx has ended
	for n := range w.sessions {
		errs = append(errs, w.sessions[n].close(ctx))
	}

	w.cancelClose(nil)
	w.detach()
	return errors.Join(errs...)
}

// explain returns the cause of a ctx that has ended, with the last error of what the writer waits for.
func (w *Writer) explain(ctx context.Context) error {
	w.mu.Lock()
	n, last := w.m.Session(), w.m.LastError(time.Now())
	w.mu.Unlock()

	err := w.sessions[n].explain(ctx)
	if last != nil && !hasCode(err) {
		return fmt.Errorf("%w; the last attempt said: %w", context.Cause(ctx), last)
	}
	return err
}
