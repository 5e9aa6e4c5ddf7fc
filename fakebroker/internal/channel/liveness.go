package channel

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/wait"
	"github.com/ottla-kafka/ottla/wire/message"
)

// This file detects dead connections. A connection can receive nothing although a new one would work: the peer's
// address has changed, or TCP waits to retransmit after a network partition. The only sign is that no bytes arrive.

// grace is how long a connection may receive nothing after a response is due.
const grace = 2 * time.Second

// maxGrace is the most that grace grows to after dead connections.
const maxGrace = 256 * grace

// responseDue returns how long a healthy node takes to start its response to req. It returns false for requests that
// may wait indefinitely or must not be sent twice.
func responseDue(req request) (time.Duration, bool) {
	switch req := req.(type) {
	case *message.FetchRequest:
		return time.Duration(req.MaxWaitMs) * time.Millisecond, true
	case *message.ListOffsetsRequest, *message.BrokerHeartbeatRequest, *message.BrokerRegistrationRequest, *message.AlterPartitionRequest,
		*message.AllocateProducerIdsRequest, *message.DescribeQuorumRequest:
		return time.Second, true
	}
	return 0, false
}

// armTimer sets k's timer to its deadline or, if that is earlier, to when its connection counts as dead. That time
// grows with the round trip and doubles with each dead connection in a row, so a slow node eventually gets enough time.
// The Channel's lock must be held.
func (k *call) armTimer(now time.Time) {
	left := k.end.Sub(now)
	if due, ok := responseDue(k.req); ok && k.connection != nil {
		k.readCount = k.connection.readCount.Load()
		late := wait.Backoff{First: grace, Most: maxGrace}.After(k.p.deadInRow + 1)
		left = min(left, due+late+2*k.connection.roundTrip)
	}
	k.alarm = now.Add(left)
	k.timer.Reset(left)
}

// recordResponse resets the peer's count of dead connections if the response came in time. The Channel's lock must be
// held.
func (k *call) recordResponse() {
	if due, ok := responseDue(k.req); ok && k.p.deadInRow > 0 && time.Since(k.sent) < due+grace {
		k.p.deadInRow = 0
	}
}

// timedOut runs when k's timer fires. It fails the call, unless the response is arriving and the deadline has not
// passed. It closes the connection, because a late response would delay the next one. If nothing was received, it also
// closes the older connections to that node.
func (c *Channel) timedOut(k *call) {
	now := time.Now()
	c.mu.Lock()
	cn, early := k.connection, now.Before(k.end)
	keepsWaiting := early && (cn == nil || now.Before(k.alarm) || cn.readCount.Load() != k.readCount)
	if k.finished || keepsWaiting {
		if !k.finished {
			k.armTimer(now)
		}
		c.mu.Unlock()
		return
	}
	if cn != nil {
		cn.hangUp()
	} else if at := slices.Index(k.p.waiting, k); at >= 0 {
		k.p.waiting = slices.Delete(k.p.waiting, at, at+1)
	}
	waited, sent := k.timeout, k.sent
	if early {
		waited, k.p.deadInRow = now.Sub(sent).Round(100*time.Millisecond), k.p.deadInRow+1
	}
	err := fmt.Errorf("%w: %s to %s, %v", ErrTimeout, k.req.Key(), k.p.node, waited)
	silent := cn != nil && cn.readCount.Load() == k.readCount && now.Sub(sent) >= grace/2
	k.finished = true
	c.work.Go(func() { // ends with done
		if silent { // before done, or a retry would take another dead connection
			c.o.Watch.recordTimeout(c, k.p.node, sent, err)
		} else if cn == nil {
			c.o.Watch.recordFailure(c, k.p.node, k.end.Add(-k.timeout), err)
		}
		k.done(nil, err)
	})
	c.mu.Unlock()
}

// closeOlder closes the connections to the selected nodes that were opened up to the given time. It also clears their
// backoff.
func (c *Channel) closeOlder(which func(Node) bool, before time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, p := range c.peers {
		if !which(p.node) {
			continue
		}
		p.retry = time.Time{}
		for _, cn := range p.conns {
			if !cn.created.After(before) && (cn.call == nil || !c.o.KeepInFlight) {
				cn.hangUp()
			}
		}
	}
}

// redial is the interval between overlapping connection attempts. TCP doubles its retransmission delay, so one attempt
// would notice a healed network partition seconds late.
const redial = time.Second

// dial starts a connection attempt every redial, and returns the first result.
func (c *Channel) dial(ctx context.Context, addr string) (net.Conn, error) {
	type result struct {
		conn net.Conn
		err  error
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	first := make(chan result)
	returned := make(chan struct{})
	defer close(returned)
	again := time.NewTicker(redial)
	defer again.Stop()
	for {
		c.work.Go(func() { // ends with ctx
			conn, err := c.o.Dial(ctx, "tcp", addr)
			select {
			case first <- result{conn, err}:
			case <-returned:
				if err == nil {
					_ = conn.Close()
				}
			}
		})
		select {
		case r := <-first:
			return r.conn, r.err
		case <-again.C:
		}
	}
}

// Silent reports whether err is a timeout, as when a firewall drops packets or the machine is off.
func Silent(err error) bool {
	var timeout interface{ Timeout() bool }
	return errors.Is(err, ErrTimeout) || (errors.As(err, &timeout) && timeout.Timeout())
}
