package journal

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/client/seam/wait"
)

// abandon ends the journal as if its process had been killed.
func (j *Journal) abandon() {
	j.mu.Lock()
	j.closed = true
	j.mu.Unlock()
	j.end(ErrClosed)
	j.work.Wait()
}

var (
	errDead       = errors.New("this process is dead")
	errNoResponse = errors.New("the connection is gone, and no response came")
)

// process is one of those who share the name.
type process struct {
	w      *world
	faults bool
	calls  atomic.Int64

	poolWait atomic.Int64 // the time.Duration that each call waits for a connection

	mu    sync.Mutex
	dead  bool
	until time.Time // it stands still
	away  time.Time // until then it does not reach Kafka
}

func (p *process) gone() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.dead
}

// chance returns 0 to n-1, and -1 without faults.
func (p *process) chance(n int) int {
	if !p.faults {
		return -1
	}
	return p.w.draw(n)
}

func (p *process) upTo(d time.Duration) time.Duration { return time.Duration(p.w.draw(int(d))) }

// call sends a request to a server, where f serves it. The process may die or be suspended before and after it.
func (p *process) call(ctx context.Context, f func() error) error {
	p.calls.Add(1)
	if d := time.Duration(p.poolWait.Load()); d > 0 && wait.Sleep(ctx, d) != nil {
		return context.Cause(ctx)
	}
	if err := p.moment(ctx); err != nil {
		return err
	}
	time.Sleep(p.upTo(time.Millisecond))
	err := f()
	if p.chance(200) == 0 {
		err = errNoResponse
	}
	time.Sleep(p.upTo(time.Millisecond))
	return errors.Join(err, p.moment(ctx))
}

// callKafka is call, but waits while the process is cut off.
func (p *process) callKafka(ctx context.Context, f func() error) error {
	p.mu.Lock()
	if p.w.cutOff && time.Now().After(p.away) && p.chance(20) == 0 {
		p.away = time.Now().Add(p.upTo(5 * testLease))
	}
	pause := time.Until(p.away)
	p.mu.Unlock()
	if pause > 0 {
		if err := wait.Sleep(ctx, pause); err != nil {
			return err
		}
	}
	return p.call(ctx, f)
}

// moment is one at which a process may die or stand still.
func (p *process) moment(ctx context.Context) error {
	p.mu.Lock()
	switch p.chance(300 * p.w.calm) {
	case 0:
		p.dead = true
	case 1:
		p.until = time.Now().Add(p.upTo(3 * testLease))
	}
	dead, pause := p.dead, time.Until(p.until)
	p.mu.Unlock()
	if dead {
		return errDead
	}
	time.Sleep(pause)
	return context.Cause(ctx)
}
