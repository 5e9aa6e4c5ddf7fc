package table

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/consumer/internal/fetch"
)

// reloadAfter is the pause after loading has failed, for instance because the topic is deleted.
const reloadAfter = 10 * time.Second

// Config is what a Follower needs.
type Config struct {
	Client *client.Client
	Topic  string
	// MaxWait is fetch.max.wait.ms of the table's consumers.
	MaxWait time.Duration
	// Open makes the consumer and the rows of a pass.
	Open func(*Pass) (Source, *Store, error)
}

// Follower keeps the rows of a table up to date. It is safe for concurrent use.
type Follower struct {
	cfg     Config
	current atomic.Pointer[Pass]
	life    context.Context // ends with Shutdown
	end     context.CancelCauseFunc
	closed  chan struct{} // closed when follow has ended
}

// Load reads the topic to its end, and returns a Follower that continues from there.
func Load(ctx context.Context, cfg Config) (*Follower, error) {
	f := &Follower{cfg: cfg, closed: make(chan struct{})}
	p, err := f.load(ctx)
	if err != nil {
		return nil, err
	}
	if err := p.rows.Undecodable(); err != nil {
		p.close()
		return nil, err
	}
	f.current.Store(p)
	f.life, f.end = context.WithCancelCause(context.Background())
	unreport := seam.MeterOf(cfg.Client).ProblemsFrom(f.problems)
	unwait := seam.WaitsFrom(cfg.Client, f.waits)
	go func() { // ends with Shutdown, or with the client
		defer close(f.closed)
		defer unreport()
		defer unwait()
		f.follow()
	}()
	return f, nil
}

// load reads the topic from its start. It starts over if the rows become outdated meanwhile.
func (f *Follower) load(ctx context.Context) (*Pass, error) {
	for {
		p, err := open(&f.cfg)
		if err != nil {
			return nil, err
		}
		err = p.load(ctx)
		if err == nil {
			return p, nil
		}
		outdated := errors.Is(context.Cause(p.life), errOutdated)
		p.close()
		if !outdated || wait.Sleep(ctx, time.Second) != nil {
			return nil, err
		}
	}
}

// follow loads the table again whenever its pass has ended.
func (f *Follower) follow() {
	for {
		old := f.current.Load()
		select {
		case <-f.life.Done():
		case <-old.life.Done():
		}
		old.close()
		old.running.Wait()
		for why := context.Cause(old.life); f.current.Load() == old; {
			if errors.Is(why, fetch.ErrClosed) || errors.Is(why, client.ErrClosed) || f.life.Err() != nil {
				f.end(fetch.ErrClosed)
				return
			}
			old.log.Warn("kafka consumer: a table keeps its old rows until it is loaded again", "error", why)
			var p *Pass
			p, why = f.load(f.life)
			if why == nil {
				f.current.Store(p)
			} else {
				_ = wait.Sleep(f.life, reloadAfter)
			}
		}
	}
}

// Rows returns the current rows, as Config.Open has made them.
func (f *Follower) Rows() *Store { return f.current.Load().rows }

// CaughtUp waits until the rows have all that was committed before the call.
func (f *Follower) CaughtUp(ctx context.Context) error {
	for {
		p := f.current.Load()
		err := p.caughtUp(ctx)
		switch {
		case f.life.Err() != nil:
			return fetch.ErrClosed
		case p.life.Err() == nil:
			return err
		case wait.Sleep(ctx, 100*time.Millisecond) != nil: // wait for the reload
			return fmt.Errorf("%w: %w", context.Cause(ctx), f.Err())
		}
	}
}

// Err says why the rows may be wrong.
func (f *Follower) Err() error {
	if f.life.Err() != nil {
		return fetch.ErrClosed
	}
	p := f.current.Load()
	errs := []error{p.err()}
	if p.life.Err() == nil {
		for _, problem := range p.source.Problems() {
			errs = append(errs, errors.New(problem))
		}
	}
	if err := errors.Join(errs...); err != nil {
		return fmt.Errorf("consumer: table %q: %w", f.cfg.Topic, err)
	}
	return nil
}

// problems returns what makes the client unready: the table does not follow its topic. The table's consumer reports its
// own problems, and the outage of a decoder.
func (f *Follower) problems() []string {
	if err := context.Cause(f.current.Load().life); err != nil {
		return []string{fmt.Sprintf("table %s: %v", f.cfg.Topic, err)}
	}
	return nil
}

// waits returns a row that cannot be decoded. It is an alarm, and no reason to be unready: all processes have it.
func (f *Follower) waits() []client.Wait {
	err := f.current.Load().rows.Undecodable()
	if err == nil {
		return nil
	}
	err = fmt.Errorf("a table lacks a row until its key gets another record: %w", err)
	return []client.Wait{{Role: "consumer", Topic: f.cfg.Topic, Partition: -1, Cause: "handler", Err: err}}
}

// Shutdown stops following, and waits for a running decoder until ctx ends.
func (f *Follower) Shutdown(ctx context.Context) error {
	f.end(fetch.ErrClosed)
	select {
	case <-f.closed:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("consumer: table %q is closed, but may still be in a decoder: %w", f.cfg.Topic, context.Cause(ctx))
	}
}
