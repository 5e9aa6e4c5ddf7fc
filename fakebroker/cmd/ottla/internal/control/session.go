package control

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/switchboard"
)

// Target is what the API controls.
type Target struct {
	// Cluster has hooks.Lab.Resets. It is nil if brokers run in other processes, and then only the probes work.
	Cluster *fakebroker.Cluster
	// Board operates the brokers of Cluster.
	Board *switchboard.Board
	// MayErase lets /clean and /reset delete data on disk.
	MayErase bool
	// SchemasTopic is the registry's topic, if it has another name than _schemas.
	SchemasTopic string
	// Services keep their state in the cluster. It may be nil.
	Services Services
}

// Services are the parts that must stop for a reset, such as the schema registry.
type Services interface {
	// Stop may be called while they are stopped.
	Stop()
	// Start starts them after Stop. empty says that the cluster has no data.
	Start(ctx context.Context, empty bool) error
}

// session is the state of the API for one cluster.
type session struct {
	Target
	ids []int32 // of all brokers

	turn      chan struct{} // a lock. A reset holds it throughout, and other calls while they join era.
	era       *era
	resetting atomic.Bool

	mu        sync.Mutex
	rules     map[int64]*fault.Injection
	lastRule  int64 // ids are never used again, so that a stale one is noticed
	snapshots map[string]*fakebroker.Snapshot
}

// era is the time between two calls that run alone.
type era struct {
	ctx   context.Context
	end   context.CancelFunc
	calls sync.WaitGroup
}

func newEra() *era {
	e := new(era)
	e.ctx, e.end = context.WithCancel(context.Background())
	return e
}

func newSession(t Target) *session {
	s := &session{Target: t, turn: make(chan struct{}, 1), era: newEra(),
		rules: map[int64]*fault.Injection{}, snapshots: map[string]*fakebroker.Snapshot{}}
	if t.Cluster == nil {
		return s
	}
	for i := range t.Cluster.Addrs() {
		s.ids = append(s.ids, int32(i+1))
	}
	if len(s.ids) == 1 { // it may have any id
		s.ids = append(t.Cluster.Stopped(), t.Cluster.Controller())[:1]
	}
	return s
}

// check returns an error unless there is a cluster to control. s may be nil.
func (s *session) check() error {
	switch {
	case s == nil:
		return refuse(http.StatusServiceUnavailable, "the cluster is starting: wait until /ready has status 200")
	case s.Cluster == nil:
		return errors.New("brokers of this cluster run in other processes, so only /ready and /health work: " +
			"use --brokers without --procs, --voters and --join")
	}
	return nil
}

var errReset = errors.New("the cluster was cleaned or reset meanwhile")

// run runs a call. It waits for a reset that is under way, and a later reset cancels it.
func (s *session) run(ctx context.Context, r *route, in any) (any, error) {
	select {
	case s.turn <- struct{}{}:
	case <-ctx.Done():
		return nil, fmt.Errorf("/clean or /reset is still running: %w", context.Cause(ctx))
	}
	if r.alone {
		defer func() { <-s.turn }()
		out, err := r.post(s, ctx, in)
		return out, withCause(ctx, err)
	}
	e := s.era
	e.calls.Add(1)
	defer e.calls.Done()
	<-s.turn
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(e.ctx, func() { cancel(errReset) })()
	out, err := r.post(s, ctx, in)
	return out, withCause(ctx, err)
}

// withCause adds to an error why ctx has ended, unless it says so already.
func withCause(ctx context.Context, err error) error {
	if cause := context.Cause(ctx); err != nil && cause != nil && !errors.Is(err, cause) {
		return fmt.Errorf("%w: %w", cause, err)
	}
	return err
}
