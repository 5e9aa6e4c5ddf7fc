package client

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/client/internal/core"
	"github.com/ottla-kafka/ottla/client/internal/liveness"
	"github.com/ottla-kafka/ottla/client/internal/waits"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// Request sends one request of the Kafka protocol to the target's broker and returns the response. It retries temporary
// failures until ctx is done or default.api.timeout.ms has passed. These include a lost connection, a broker that is
// starting, and a leader, coordinator or controller that has moved.
//
// If the response has an error code for the whole request, Request returns the response together with the error. Check
// the error codes of individual topics and partitions yourself. If ctx is already done, nothing is sent.
func (c *Client) Request(ctx context.Context, to Target, req message.Request) (message.Response, error) {
	return c.requestCounted(ctx, to, req, new(int))
}

// requestCounted is Request. It adds one to *sent for each attempt that has a broker to go to.
func (c *Client) requestCounted(ctx context.Context, to Target, req message.Request, sent *int) (message.Response, error) {
	if err := c.checkUsable(ctx); err != nil {
		return nil, c.requestError(ctx, to, req, err, 0, 0)
	}
	ctx, cancel := c.withAPITimeout(ctx, max(c.cfg.APITimeout, to.timeout))
	defer cancel()
	began, backoff := time.Now(), c.retryBackoff()
	var resp message.Response
	var before error
	work := c.waits.Track(waits.Wait{Role: waits.Request, Group: to.key, Topic: to.topic, Partition: -1})
	defer work.Moved()
	for attempt := 1; ; attempt++ {
		broker, err := c.resolve(ctx, to)
		if err == nil {
			*sent++
			resp, err = c.attempt(ctx, broker, to, req)
		}
		if err == nil {
			return resp, nil
		}
		if hitDeadline(ctx, err) && before != nil {
			return resp, c.requestError(ctx, to, req, before, attempt, time.Since(began))
		}
		if err == context.Cause(ctx) { // the first attempt has had no result
			err = c.waits.Explain(err, waits.Wait{Broker: c.BrokerName(broker)})
		}
		if !Retriable(err) || ctx.Err() != nil {
			return resp, c.requestError(ctx, to, req, err, attempt, time.Since(began))
		}
		before = err
		work.Waiting(err)
		c.invalidate(to, err)
		c.meter.RequestRetries.Add(1)
		c.log.Debug("kafka: trying again", "request", req.Key().String(), "to", to.String(), "attempt", attempt, "error", err)
		if !c.sleep(ctx, c.jittered(backoff, attempt)) {
			return resp, c.requestError(ctx, to, req, err, attempt, time.Since(began))
		}
	}
}

// hitDeadline reports whether an attempt failed only because ctx ended. The error of the previous attempt is more
// useful then.
func hitDeadline(ctx context.Context, err error) bool {
	timedOut := errors.Is(err, ErrTimeout)
	if end, ok := ctx.Deadline(); ok && timedOut && !time.Now().Before(end) {
		<-ctx.Done() // short: the attempt's timer fired just before that of ctx
	}
	return ctx.Err() != nil && (timedOut || errors.Is(err, context.Cause(ctx)))
}

// checkUsable returns an error if the client is closed or ctx has ended.
func (c *Client) checkUsable(ctx context.Context) error {
	if c.ctx.Err() != nil {
		return ErrClosed
	}
	return context.Cause(ctx)
}

// withAPITimeout returns a context that ends after bound, with a cause that names default.api.timeout.ms.
func (c *Client) withAPITimeout(ctx context.Context, bound time.Duration) (context.Context, context.CancelFunc) {
	return context.WithTimeoutCause(ctx, bound, fmt.Errorf("%w within default.api.timeout.ms (%s)", ErrTimeout, bound))
}

// sleep waits for d. It returns false if ctx ends or the client closes first.
func (c *Client) sleep(ctx context.Context, d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-ctx.Done():
	case <-c.closing():
	}
	return false
}

// requestError builds the final error of Request. If err is retriable, it adds why the retries stopped.
func (c *Client) requestError(ctx context.Context, to Target, req message.Request, err error, attempts int, elapsed time.Duration) error {
	out := &OpError{Op: req.Key().String(), Topic: to.topic, Partition: -1, Attempts: attempts, Elapsed: elapsed, Err: err, Hint: hintOf(err)}
	if to.kind == toLeader {
		out.Partition = to.partition
	}
	var inner *OpError
	if errors.As(err, &inner) {
		out.Broker = inner.Broker
		if inner.Op == out.Op {
			out.Err = inner.Err
		}
	}
	if !Retriable(err) {
		return out // a final error stands, even if ctx or the client ended meanwhile
	}
	if c.ctx.Err() != nil {
		out.Err = ErrClosed
		return out
	}
	out.Err = endedBy(context.Cause(ctx), out.Err)
	return out
}

// endedBy combines the cause that stopped the retries, which may be nil, with the error of the last attempt.
func endedBy(cause, last error) error {
	if cause == nil || errors.Is(last, cause) {
		return last
	}
	return fmt.Errorf("%w; the last attempt said: %w", cause, last)
}

// attempt sends a request to one broker once, and decodes the response.
func (c *Client) attempt(ctx context.Context, broker int32, to Target, req message.Request) (message.Response, error) {
	call := core.Call{Key: req.Key(), MinVersion: to.minVersion, MaxVersion: to.maxVersion, Append: req.AppendTo,
		Timeout: to.timeout, CoordinatorKind: int8(to.coord), CoordinatorKey: to.key}
	var reply core.Reply
	var err error
	if to.kind == toAny && liveness.OnlyReads(call.Key) {
		broker, reply, err = c.askAny(ctx, broker, call)
	} else {
		reply, err = c.issueAndWait(ctx, broker, to.purpose, &call)
	}
	if err != nil {
		return nil, err
	}

	resp := req.NewResponse()
	if err := c.decode(broker, reply, resp); err != nil {
		return nil, err
	}
	if code := responseCode(resp); code != errcode.None {
		return resp, c.brokerError(req.Key(), broker, code, "")
	}
	return resp, nil
}

// issueAndWait issues a call and waits for its reply. If ctx ends first, a call that is still queued is not sent,
// and a later response is dropped. The connection stays open, because others share it.
func (c *Client) issueAndWait(ctx context.Context, broker int32, p core.Purpose, call *core.Call) (core.Reply, error) {
	done := make(chan core.Reply, 1)
	call.Done = func(r core.Reply) { done <- r }
	l := c.issueUnordered(broker, p, call)
	select {
	case r := <-done:
		return r, r.Err
	case <-ctx.Done():
	}
	select {
	case r := <-done: // prefer a reply that arrived at the same moment
		return r, r.Err
	default:
	}

	l.withdraw(ctx, call)
	return core.Reply{}, context.Cause(ctx)
}

// invalidate drops the cached coordinator or refreshes metadata, if err shows that they are stale.
func (c *Client) invalidate(to Target, err error) {
	var code errcode.Code
	isCode := errors.As(err, &code)
	coordinatorGone := code == errcode.NotCoordinator || code == errcode.CoordinatorNotAvailable
	if to.kind == toCoordinator && (!isCode || coordinatorGone) {
		c.forgetCoordinator(to.coord, to.key)
	}
	staleMetadata := code.InvalidMetadata() || code == errcode.NotController || code == errcode.RebootstrapRequired
	if !isCode || staleMetadata {
		c.RefreshMetadata()
	}
}

// resolve returns the id of the broker that a target currently stands for.
func (c *Client) resolve(ctx context.Context, to Target) (int32, error) {
	switch to.kind {
	case toController:
		top, err := c.awaitMetadata(ctx, func(t *Topology) bool { _, ok := t.Brokers[t.Controller]; return ok }, "no controller is known")
		if err != nil {
			return -1, err
		}
		return top.Controller, nil
	case toBroker:
		return c.brokerByID(ctx, to.broker)
	case toLeader:
		return c.leader(ctx, to)
	case toCoordinator:
		return c.coordinator(ctx, to.coord, to.key)
	}
	return c.anyBroker(ctx)
}

// brokerByID checks that a broker is in the metadata, and waits for one refresh if it is not. If it is still missing,
// the error is retriable only if earlier metadata listed it. Such a broker is down or moving, and may come back.
func (c *Client) brokerByID(ctx context.Context, id int32) (int32, error) {
	before := c.Topology()
	top, err := c.awaitMetadata(ctx, func(t *Topology) bool {
		_, ok := t.Brokers[id]
		return ok || !t.At.Equal(before.At)
	}, "no broker has responded")
	if err != nil {
		return -1, err
	}
	if _, ok := top.Brokers[id]; ok {
		return id, nil
	}
	if c.meta.hasSeen(id) {
		return -1, fmt.Errorf("%w: %d was there before", ErrUnknownBroker, id)
	}
	return -1, &noBrokerError{id: id, nodes: top.Nodes()}
}

func (c *Client) leader(ctx context.Context, to Target) (int32, error) {
	if leader, _, ok := c.Topology().Leader(to.topic, to.partition); ok {
		return leader, nil
	}
	top, err := c.AwaitTopics(ctx, to.topic)
	if err != nil {
		return -1, err
	}
	leader, _, ok := top.Leader(to.topic, to.partition)
	if !ok {
		n := 0
		if t := top.Topic(to.topic); t != nil {
			n = len(t.Partitions)
		}
		return -1, fmt.Errorf("%w: topic %q has %d partitions, there is no partition %d", errcode.UnknownTopicOrPartition, to.topic, n, to.partition)
	}
	return leader, nil
}
