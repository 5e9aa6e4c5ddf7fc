package channel

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/wire/message"
)

// A connection can stay silent while a new one would work: its peer has another address, or TCP waits for its next retransmission
// after a cut. Nothing tells of that but the lack of bytes.

// grace is for how long a connection may be silent when a response is due.
const grace = 2 * time.Second

// due returns after how long the response to a request begins, at a healthy node. It is false for requests that may wait for
// anything, or must not be sent twice.
func due(req request) (time.Duration, bool) {
	switch req := req.(type) {
	case *message.FetchRequest:
		return time.Duration(req.MaxWaitMs) * time.Millisecond, true
	case *message.ListOffsetsRequest, *message.BrokerHeartbeatRequest, *message.BrokerRegistrationRequest, *message.AlterPartitionRequest,
		*message.AllocateProducerIdsRequest, *message.DescribeQuorumRequest:
		return time.Second, true
	}
	return 0, false
}

// listen sets the timer of a call for its end, or for the time at which its line counts as silent. That time grows with the delay
// of the network, and doubles with each silence in a row: a node that is only slow is waited for in the end. The lock is held.
func (k *call) listen(now time.Time) {
	left := k.end.Sub(now)
	if wait, ok := due(k.req); ok && k.line != nil {
		k.heard = k.line.heard.Load()
		left = min(left, wait+grace<<k.p.silences+2*k.line.roundTrip)
	}
	k.alarm = now.Add(left)
	k.timer.Reset(left)
}

// inTime notes a response. The lock is held.
func (k *call) inTime() {
	if wait, ok := due(k.req); ok && k.p.silences > 0 && time.Since(k.sent) < wait+grace {
		k.p.silences = 0
	}
}

// timedOut gives up a call, unless its response is arriving. Its connection is closed: the response might still come, and would hold
// up the next one. So are the others that led to the node at the time.
func (c *Channel) timedOut(k *call) {
	now := time.Now()
	c.mu.Lock()
	l, early := k.line, now.Before(k.end)
	if k.over || early && (l == nil || now.Before(k.alarm) || l.heard.Load() != k.heard) {
		if !k.over {
			k.listen(now)
		}
		c.mu.Unlock()
		return
	}
	if l != nil {
		l.hangUp()
	} else if at := slices.Index(k.p.waiting, k); at >= 0 {
		k.p.waiting = slices.Delete(k.p.waiting, at, at+1)
	}
	waited, sent := k.timeout, k.sent
	if early {
		waited, k.p.silences = now.Sub(sent).Round(100*time.Millisecond), min(k.p.silences+1, 8)
	}
	err := fmt.Errorf("%w: %s to %s, %v", ErrTimeout, k.req.Key(), k.p.node, waited)
	silent := l != nil && l.heard.Load() == k.heard && now.Sub(sent) >= grace/2
	k.over = true
	c.work.Go(func() { // ends with done
		if silent { // first, or a retry would take the next dead connection
			c.o.Watch.silent(c, k.p.node, sent, err)
		} else if l == nil {
			c.o.Watch.failed(c, k.p.node, k.end.Add(-k.timeout), err)
		}
		k.done(nil, err)
	})
	c.mu.Unlock()
}

// distrust closes the connections to some nodes that are older than a time. The next request does not pause before it connects.
func (c *Channel) distrust(which func(Node) bool, before time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, p := range c.peers {
		if !which(p.node) {
			continue
		}
		p.retry = time.Time{}
		for _, l := range p.lines {
			if !l.born.After(before) && (l.call == nil || !c.o.Patient) {
				l.hangUp()
			}
		}
	}
}

// redial is how often another attempt to connect begins while the earlier ones have no result. TCP doubles its own pauses, and would
// notice the end of a cut seconds later.
const redial = time.Second

// dial returns the result of the attempt that ends first.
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

// Silent reports whether an error means that nothing came back, as behind a firewall or from a machine that is off.
func Silent(err error) bool {
	var timeout interface{ Timeout() bool }
	return errors.Is(err, ErrTimeout) || errors.As(err, &timeout) && timeout.Timeout()
}
