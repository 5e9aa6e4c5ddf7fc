package groupmember

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/groupmember/internal/machine"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// A heartbeater keeps a member of a share group or a streams group in its group. One goroutine sends the heartbeats,
// one at a time.
type heartbeater struct {
	cfg      Config
	cl       *client.Client
	id       string // of the member
	kind     string // of the group: "share" or "streams"
	protocol heartbeatProtocol

	ctx    context.Context // ends when the member has ended
	cancel context.CancelCauseFunc
	wake   chan struct{} // capacity 1: send a heartbeat now
	done   chan struct{} // closed when the goroutine has ended

	coordinator int32 // -1 while unknown; owned by the goroutine
	sent        bool  // a request was sent, so the group may know the member; owned by the goroutine
	lastErr     error // of the last heartbeat; owned by the goroutine
	place       *seam.Work

	mu       sync.Mutex // also protects the state of protocol
	schedule machine.Pulse
	changed  wait.Signal // notified by change
	leaving  int32       // the epoch to leave with; 0 before Close
	leaveErr error
}

// A heartbeatProtocol is the part of a member that differs between share groups and streams groups.
type heartbeatProtocol interface {
	// heartbeat sends one heartbeat and applies its response. No lock is held.
	heartbeat(ctx context.Context, epoch int32, unsure bool) (heartbeatResult, error)
	// drop ends all assigned work at once. h.mu is held.
	drop(cause error)
	// drain cancels all assigned work, and reports whether it has ended. h.mu is held.
	drain() bool
}

// heartbeatResult has the fields that the heartbeat responses of both kinds of group share.
type heartbeatResult struct {
	epoch, intervalMs int32
	idle              bool
}

// The epochs with which members leave.
const (
	leaveForGood int32 = -1
	leaveForNow  int32 = -2 // a static member that will be back
)

func newHeartbeater(cl *client.Client, cfg Config, kind string, b heartbeatProtocol) *heartbeater {
	of := cl.Config()
	cfg.Rack = cmp.Or(cfg.Rack, of.Rack)
	h := &heartbeater{cfg: cfg, cl: cl, id: newMemberID(), kind: kind, protocol: b, coordinator: -1,
		wake: make(chan struct{}, 1), done: make(chan struct{}), place: seam.Track(cl, memberWait(cfg.GroupID)),
		schedule: machine.Pulse{Session: cfg.SessionTimeout, RetryBackoff: of.RetryBackoff, RetryBackoffMax: of.RetryBackoffMax}}
	h.ctx, h.cancel = context.WithCancelCause(context.Background())
	return h
}

// start starts the heartbeat goroutine. cleanUp runs when the member has ended.
func (h *heartbeater) start(cleanUp func()) {
	detach := func() {}
	if !h.cfg.owned {
		detach = seam.Attach(h.cl, seam.Member, h.shutdown)
	}
	seam.MeterOf(h.cl).Describe("group_id", h.cfg.GroupID)
	go func() { // ends with h.ctx, or when the group is left
		defer close(h.done)
		h.cancel(h.run())
		h.place.Moved()
		h.change(func() { h.protocol.drop(context.Cause(h.ctx)) })
		cleanUp()
		detach()
	}()
}

// run sends heartbeats until the member ends, and returns the cause.
func (h *heartbeater) run() error {
	for h.ctx.Err() == nil {
		h.mu.Lock()
		schedule := h.schedule
		if h.leaving != 0 && h.protocol.drain() {
			schedule.Epoch = h.leaving
		}
		h.mu.Unlock()
		if schedule.Epoch < 0 && !h.sent {
			break
		}
		pause, err := h.sendHeartbeat(schedule)
		if err != nil {
			return err
		}
		select {
		case <-time.After(pause):
		case <-h.wake:
		case <-h.ctx.Done():
		}
	}
	return ErrClosed
}

// sendHeartbeat sends one heartbeat. It returns the wait before the next one, or the error that ends the member.
func (h *heartbeater) sendHeartbeat(schedule machine.Pulse) (pause time.Duration, end error) {
	sent, action := time.Now(), machine.BeatAgain
	ctx, cancel := context.WithDeadline(h.ctx, schedule.Deadline(sent))
	defer cancel()
	h.place.Waiting(h.lastErr)
	b, err := h.protocol.heartbeat(ctx, schedule.Epoch, schedule.Unsure)
	h.change(func() {
		if err == nil {
			interval := time.Duration(b.intervalMs) * time.Millisecond
			pause = h.schedule.Answered(sent, b.epoch, interval, b.idle)
			pause = h.schedule.Sooner(time.Now(), pause, interval)
		} else {
			action, pause = h.schedule.Failed(time.Now(), err, ctx.Err() == nil && seam.Final(err))
			if action == machine.JoinAgain {
				h.protocol.drop(fmt.Errorf("%w: %w", ErrLost, err))
			}
		}
	})
	switch {
	case h.ctx.Err() != nil, schedule.Epoch < 0 && (err == nil || action != machine.BeatAgain):
		return 0, ErrClosed
	case action == machine.GiveUp:
		return 0, h.explain(ctx, err)
	case action == machine.JoinAgain:
		seam.Warn(h.cl, 0, "kafka group member: the "+h.kind+" group has dropped this member, which joins again",
			"group", h.cfg.GroupID, "error", err)
	}
	h.lastErr = err
	if err != nil {
		h.coordinator = -1
		h.place.Waiting(err)
	} else {
		h.place.Moved()
	}
	return pause, nil
}

// send sends a request to the coordinator without retries, because the member must know when a response was lost.
func (h *heartbeater) send(ctx context.Context, req message.Request) (message.Response, error) {
	if h.coordinator < 0 {
		found, err := seam.FindCoordinator(ctx, h.cl, client.GroupCoordinator, h.cfg.GroupID)
		if err != nil {
			return nil, err
		}
		h.coordinator = found
	}
	h.sent = true
	got := make(chan seam.Reply, 1)
	seam.Issue(h.cl, h.coordinator, seam.Group, &seam.Call{Key: req.Key(), Append: req.AppendTo,
		CoordinatorKey: h.cfg.GroupID, Done: func(r seam.Reply) { got <- r }})
	select {
	case r := <-got:
		if r.Err != nil {
			return nil, r.Err
		}
		return seam.Answer(req, r)
	case <-ctx.Done():
		return nil, fmt.Errorf("no response within session.timeout.ms (%s): %w", h.cfg.SessionTimeout, context.Cause(ctx))
	}
}

// responseError converts the error code of a response to a *GroupError, or to nil.
func (h *heartbeater) responseError(req message.Request, code int16, text *string) error {
	if code == 0 {
		return nil
	}
	e := &GroupError{Group: h.cfg.GroupID, Op: req.Key().String(), Err: errcode.Code(code), Hint: machine.Hint(errcode.Code(code))}
	if e.Err == errcode.TopicAuthorizationFailed {
		e.Hint += ": " + h.topicsOf(req)
	}
	if text != nil {
		e.Text = *text
	}
	return e
}

// change runs f under the lock, and wakes all goroutines in await.
func (h *heartbeater) change(f func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	f()
	h.changed.Notify()
}

// await waits until the condition is true, or ctx or the member ends. It checks the condition under the lock.
func (h *heartbeater) await(ctx context.Context, condition func() bool) error {
	for {
		if err := cmp.Or(context.Cause(ctx), context.Cause(h.ctx)); err != nil {
			return err
		}
		h.mu.Lock()
		so, changed := condition(), h.changed.Next()
		h.mu.Unlock()
		if so {
			return nil
		}
		select {
		case <-changed:
		case <-h.ctx.Done():
		case <-ctx.Done():
		}
	}
}

// awaitJoin waits until the group has accepted the member. If that fails, it ends the member.
func (h *heartbeater) awaitJoin(ctx context.Context) error {
	err := h.await(ctx, func() bool { return h.schedule.Epoch > 0 })
	if err != nil {
		if ctx.Err() != nil {
			err = seam.Explain(h.cl, err, memberWait(h.cfg.GroupID))
		}
		h.abandon()
		return fmt.Errorf("groupmember: not joined: %w", err)
	}
	return nil
}
