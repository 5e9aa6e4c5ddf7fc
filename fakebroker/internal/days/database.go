package days

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"syscall"
	"time"
)

// database is the way from a foreign service to its database. The data is the service's own.
type database struct {
	called  atomic.Bool
	trouble atomic.Pointer[func(context.Context) error] // what a call does first; nil while all is well
}

// callTime is how long a call of the database takes. Also a failed one does, so that a loop of retries lets time pass.
const callTime = 20 * time.Millisecond

var (
	errDatabaseDown = fmt.Errorf("the database is down: %w", syscall.ECONNREFUSED)
	errKilled       = errors.New("the database cannot be reached from a process that was killed")
)

// CallDatabase returns nil if the process may now read or write its database.
func (p *Process) CallDatabase(ctx context.Context) error {
	db := &p.Run.database
	db.called.Store(true)
	p.pod.busy()

	var err error
	if trouble := db.trouble.Load(); trouble != nil {
		err = (*trouble)(ctx)
	}
	if p.Killed() {
		time.Sleep(time.Second) // its ctx has ended, so it might retry without a pause
		return errKilled
	}
	if !Sleep(ctx, callTime) {
		return ctx.Err()
	}
	return err
}

// troubleFor passes each call of the database through trouble, for the time d.
func (db *database) troubleFor(d time.Duration, trouble func(context.Context) error) {
	db.trouble.Store(&trouble)
	time.Sleep(d)
	db.trouble.Store(nil)
}

func lacksDatabase(r *Run) string {
	if r.database.called.Load() {
		return ""
	}
	return "the service has not called harness.CallDatabase"
}

// databaseDown begins with a minute in which a third of the calls fail. That also hits the later calls for a record.
func databaseDown(r *Run) {
	const flaky = time.Minute
	var calls atomic.Uint64
	r.database.troubleFor(flaky, func(context.Context) error {
		if rand.NewPCG(calls.Add(1), 0).Uint64()%3 == 0 {
			return errDatabaseDown
		}
		return nil
	})
	r.database.troubleFor(Length-flaky, func(context.Context) error { return errDatabaseDown })
}

// databaseHangs holds each call until its ctx ends, or else until the database returns.
func databaseHangs(r *Run) {
	end := r.Now() + Length
	r.database.troubleFor(Length, func(ctx context.Context) error {
		Sleep(ctx, end-r.Now())
		return nil
	})
}
