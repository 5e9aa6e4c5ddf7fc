package journal

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/client/seam/backoff"
	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/txn/journal/internal/sending"
)

// Close waits until the records of this process are in Kafka, and then lets another process send. It works when all
// contexts of the program have ended. It waits for at most client.CloseTimeout (30 s), and then needs up to a few
// seconds to abort its transaction and give up the sender's role. Closing the client closes its journals first.
//
// The error says if records are left. It is then [ErrPending], unless the database fails too. The records are in the
// database. The other processes send them, or the next Open.
func (j *Journal) Close() error {
	ctx, cancel := context.WithTimeout(context.Background(), j.cfg.closeTimeout)
	defer cancel()
	return j.Shutdown(ctx)
}

// Shutdown is Close with a time limit of your own: the end of ctx.
func (j *Journal) Shutdown(ctx context.Context) error {
	j.mu.Lock()
	first := !j.closed
	j.closed = true
	j.mu.Unlock()
	if first {
		j.closeErr = j.shutDown(ctx)
		j.mu.Lock()
		detach := j.detach
		j.mu.Unlock()
		detach()
		close(j.over)
		return j.closeErr
	}
	select {
	case <-j.over:
		return j.closeErr
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (j *Journal) shutDown(ctx context.Context) error {
	drained := j.drain(ctx)
	if err := j.stop(ctx); err != nil || drained {
		return err
	}
	last, cancel := lastWords(ctx)
	defer cancel()
	left, err := j.hasOwnRows(last)
	if err != nil {
		return fmt.Errorf("journal %q: another process sends what is left, or the next Open: %w", j.name, err)
	}
	if left {
		return errors.Join(fmt.Errorf("journal %q: %w: another process sends the rest, or the next Open", j.name, ErrPending), j.trouble())
	}
	return nil
}

// polls are the intervals at which a closing journal looks at its calls and rows.
var polls = backoff.Exponential{First: time.Millisecond, Most: sending.MaxPoll}

// drain waits until no call runs, and the rows of this process are gone. It gives up on a database that keeps failing,
// which the program may have closed.
func (j *Journal) drain(ctx context.Context) (drained bool) {
	answered := time.Now()
	for round := 1; j.life.Err() == nil && time.Since(answered) <= maxPause; round++ {
		isBusy, left := j.calls.Load() > 0, false
		var err error
		if !isBusy {
			left, err = j.hasOwnRows(ctx)
		}
		if err == nil {
			answered = time.Now()
		}
		if !isBusy && !left && err == nil {
			return true
		}
		poke(j.electionDue) // the sender may have closed a moment ago
		if wait.Sleep(ctx, polls.Exact(round)) != nil {
			break
		}
	}
	return false
}

func (j *Journal) hasOwnRows(ctx context.Context) (bool, error) {
	if j.ids.counter.Load() == 0 {
		return false, nil
	}
	first, last := j.ids.span()
	return j.db.hasRows(ctx, first, last)
}

// stop ends the calls and goroutines, and gives the lease back.
func (j *Journal) stop(ctx context.Context) error {
	j.end(ErrClosed)
	last, cancel := lastWords(ctx)
	defer cancel()
	for j.calls.Load() > 0 {
		if err := wait.Sleep(last, polls.First); err != nil {
			return fmt.Errorf("journal %q: a function given to Do did not return when its ctx ended: %w", j.name, err)
		}
	}
	j.work.Wait()

	if j.hasLed.Load() {
		last, cancel := lastWords(ctx) // the abort in Kafka may have used up the first
		defer cancel()
		_, _ = j.db.setLease(last, j.name, lease{holder: j.holder}, -time.Hour, false) // otherwise it runs out
	}
	return nil
}

// lastWords returns a short time for one more step, also if ctx has ended.
func lastWords(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.WithoutCancel(ctx), maxPause)
}
