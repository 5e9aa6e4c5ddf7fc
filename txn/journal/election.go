package journal

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam/backoff"
	"github.com/ottla-kafka/ottla/client/seam/wait"
)

const (
	minPause = 10 * time.Millisecond
	maxPause = time.Second
)

// backoff returns the wait after failures in a row. Its jitter separates processes whose transactions conflict.
func (j *Journal) backoff(failures int) time.Duration {
	return wait.Backoff(backoff.Exponential{First: minPause, Most: maxPause}, failures, j.cfg.seed)
}

// newHolder returns this process's host and pid, for Health, and a random text.
func newHolder() string {
	host, _ := os.Hostname()
	return fmt.Sprintf("%s pid %d%s%.12s", host, os.Getpid(), holderSeparator, rand.Text())
}

const holderSeparator = " #"

// processOf returns a holder's host and pid.
func processOf(holder string) string {
	process, _, _ := strings.Cut(holder, holderSeparator)
	return process
}

// elect sends whenever this process gets the lease.
func (j *Journal) elect() {
	for failures := 0; j.life.Err() == nil; {
		began := time.Now()
		won, err := j.campaign(j.life)
		if won {
			err = j.serve()
		}
		if errors.Is(err, client.ErrClosed) { // nothing can be sent any more, so Do and Close must not wait for it
			j.end(ErrClosed)
		}
		if err == nil || errors.Is(err, ErrLeaseLost) {
			j.began(nil)
			j.status.standBy(time.Now())
			rest(j.life, j.cfg.poll(), j.electionDue)
			continue
		}

		j.report(err)
		failures++
		if time.Since(began) > 2*maxPause {
			failures = 1
		}
		_ = wait.Sleep(j.life, j.backoff(failures))
	}
}

// report notes why a session has ended, or could not begin.
func (j *Journal) report(err error) {
	switch {
	case j.life.Err() != nil, errors.Is(err, errAbandoned), errors.Is(err, errUsualTimeout):
	case errors.Is(err, errLongTimeout): // as a failure, it would let another process take over, and abort the long attempt
		j.warn("kafka journal: the sender tries again with a longer transaction timeout, and all other rows wait", "error", err)
	case errors.Is(err, errMoved):
		j.warn("kafka journal: the sender reads its receipts again", "error", err)
	default:
		j.status.fail(err)
		if isRefusal(err) {
			j.began(err)
		}
	}
}

// campaign takes or keeps the lease, if that is possible and this process reaches Kafka.
func (j *Journal) campaign(ctx context.Context) (won bool, err error) {
	l, err := j.readLease(ctx)
	if err != nil {
		return false, err
	}
	isOthers := l.holder != "" && l.holder != j.holder
	j.status.saw(time.Now(), l, isOthers)
	isNoQuicker := l.trouble == errBusyPool.Error() && j.status.isSlowerThan(slowQuery/2)
	isOffered := l.yields && !isNoQuicker && j.status.mayTake(time.Now(), j.cfg.Lease)
	if isOthers && (!isOffered || j.kafka.cutOff(ctx, j.cfg.valid()/2)) {
		return false, nil
	}

	cluster, err := j.kafka.cluster(ctx)
	if err != nil {
		return false, err
	}
	err = j.db.check(ctx, j.cfg.valid()) // a restore may be running
	if errors.Is(err, errCachedNumbers) {
		// The writers draw the numbers, so to stop sending would not mend the order.
		j.warn("kafka journal: the sequence was changed after Open", "error", err)
	} else if err != nil {
		return false, err
	}
	if err := j.register(ctx, cluster); err != nil {
		return false, err
	}
	if err := j.kafka.prepare(ctx); err != nil {
		return false, err
	}
	return j.db.setLease(ctx, j.name, j.ownLease(ctx), j.cfg.valid(), isOthers)
}

// readLease is timed, because all processes run it.
func (j *Journal) readLease(ctx context.Context) (lease, error) {
	began := time.Now()
	l, err := j.db.lease(ctx, j.name)
	if err == nil {
		j.status.timed(time.Since(began))
	}
	return l, err
}

// ownLease yields if this process is slow, or has been stuck for a while. It keeps trying until another one takes over,
// so a trouble that all processes have interrupts nothing. ctx must outlast the call, or the next call would send
// another probe while this one still waits at a slow broker.
func (j *Journal) ownLease(ctx context.Context) lease {
	isStalled, hasFailed := j.status.stalled(time.Now(), j.cfg.valid())
	l := lease{holder: j.holder}
	l.yields = isStalled && (hasFailed || j.kafka.cutOff(ctx, j.cfg.valid()/3))
	trouble := j.ownTrouble()
	if !l.yields && j.status.isSlowerThan(slowQuery) {
		l.yields, trouble = true, errBusyPool
		j.warn("kafka journal: records are late", "error", trouble)
	}
	if trouble != nil {
		l.trouble = strings.ToValidUTF8(strings.ReplaceAll(trouble.Error(), "\x00", ""), "?") // a text column takes neither
	}
	return l
}

// serve runs one session, and renews the lease meanwhile.
func (j *Journal) serve() error {
	j.hasLed.Store(true)
	j.sends.Store(true)
	defer j.sends.Store(false)
	term, end := context.WithCancelCause(j.life)
	var renewals sync.WaitGroup
	renewals.Go(func() { j.keepLease(term, end) }) // ends with term
	end(j.send(term))
	renewals.Wait()
	return context.Cause(term)
}

const maxRenewals = 8

// keepLease lets renewals overlap, so that the waits for a busy pool do not add up and end the lease. If none returns for
// a whole Lease, the database blocks writes, as for a backup. One is then enough, and the others would keep
// connections from the program's reads.
func (j *Journal) keepLease(term context.Context, end context.CancelCauseFunc) {
	var renewals sync.WaitGroup
	defer renewals.Wait()
	var running atomic.Int32
	var returned atomic.Pointer[time.Time]
	returned.Store(new(time.Now()))
	var cancels []context.CancelFunc // of the last renewals that have begun beside another

	for wait.Sleep(term, j.cfg.step()) == nil {
		n := running.Load()
		if n > 0 && time.Since(*returned.Load()) > j.cfg.Lease {
			for _, cancel := range cancels {
				cancel()
			}
			continue
		}
		if n == maxRenewals {
			continue
		}

		ctx, cancel := context.WithCancel(term)
		if n > 0 {
			cancels = append(cancels[max(len(cancels)-maxRenewals, 0):], cancel)
		}
		running.Add(1)
		renewals.Go(func() { // ends with ctx
			defer running.Add(-1)
			defer cancel()
			ok, err := j.db.setLease(ctx, j.name, j.ownLease(term), j.cfg.valid(), false)
			if ctx.Err() != nil {
				return
			}
			returned.Store(new(time.Now()))
			if !j.failed("renew the lease", err) && !ok {
				end(ErrLeaseLost)
			}
			_, _ = j.readLease(ctx) // it is timed, and a slow sender reads too seldom to notice that it is
		})
	}
}
