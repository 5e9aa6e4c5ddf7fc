package client

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client/internal/core"
)

// A cluster replaces a silent broker after about nine seconds, long before a request to it times out. So while a link is
// late, the client asks other brokers who leads now, and ends the link's calls once all of them belong elsewhere. A slow
// broker that still leads keeps its time.

// askLessAfter is how many pauses a silence lasts at most: the questions get rarer while nothing changes.
const askLessAfter = 10

// watchFailovers runs from the first connection until the client is closed.
func (c *Client) watchFailovers() {
	ticker := time.NewTicker(lateAfter)
	defer ticker.Stop()
	var asked time.Time
	for {
		select {
		case <-ticker.C:
		case <-c.closing():
			return
		}

		now := time.Now()
		var late []*link
		due := false
		for _, l := range c.activeLinks() {
			if silence := l.lateFor(now); silence > 0 && l.id() >= 0 {
				late = append(late, l)
				due = due || now.Sub(asked) >= silence/askLessAfter
			}
		}
		if due {
			asked = now
			c.followFailover(late)
		}
	}
}

// followFailover asks who has the work of the late links now, and breaks off those that have none left.
func (c *Client) followFailover(late []*link) {
	var coordinators map[coordKey]int32
	if c.hasOtherBroker(late) {
		coordinators = c.askOtherBroker(late)
	}

	top := c.Topology()
	for _, l := range late {
		broker := l.id()
		_, listed := top.Brokers[broker]
		moved := func(call *core.Call) bool {
			if id, found := coordinators[coordinatorOf(call)]; found {
				return id != broker
			}
			if call.Moved != nil {
				return call.Moved()
			}
			return !listed
		}

		l.mu.Lock()
		some := slices.ContainsFunc(l.calls(), moved)
		l.mu.Unlock()
		if some && l.lateFor(time.Now()) > 0 {
			l.breakOff(errTakenOver, func(call *core.Call) bool { return isOverdue(call) || moved(call) })
		}
	}
}

// hasOtherBroker reports whether a broker is left to ask. If all are late, the fault is probably on this side.
func (c *Client) hasOtherBroker(late []*link) bool {
	for id := range c.Topology().Brokers {
		if !slices.ContainsFunc(late, func(l *link) bool { return l.id() == id }) {
			return true
		}
	}
	return false
}

func coordinatorOf(call *core.Call) coordKey {
	return coordKey{CoordinatorKind(call.CoordinatorKind), call.CoordinatorKey}
}

// askOtherBroker returns the coordinators that the calls of late links are for. It refreshes the metadata if any call
// depends on that.
func (c *Client) askOtherBroker(late []*link) map[coordKey]int32 {
	keys := map[CoordinatorKind][]string{}
	needsMetadata := false
	for _, l := range late {
		l.mu.Lock()
		for _, call := range l.calls() {
			if k := coordinatorOf(call); k.key == "" {
				needsMetadata = true
			} else if !slices.Contains(keys[k.kind], k.key) {
				keys[k.kind] = append(keys[k.kind], k.key)
			}
		}
		l.mu.Unlock()
	}

	brief, cancel := context.WithTimeout(c.ctx, lateAfter)
	defer cancel()
	before := c.Topology().At
	if needsMetadata {
		c.RefreshMetadata()
	}

	found := map[coordKey]int32{}
	for _, kind := range slices.Sorted(maps.Keys(keys)) {
		nodes, _, _ := c.coordinatorsOnce(c.ctx, kind, keys[kind]) // the next tick asks again
		for key, node := range nodes {
			found[coordKey{kind, key}] = node.ID
		}
	}
	if needsMetadata {
		c.awaitRefresh(brief, before)
	}
	return found
}

// awaitRefresh waits until the metadata is from another time than before, or ctx ends.
func (c *Client) awaitRefresh(ctx context.Context, before time.Time) {
	c.meta.mu.Lock()
	changed := c.meta.changed.Next()
	c.meta.mu.Unlock()
	if !c.Topology().At.Equal(before) {
		return
	}
	select {
	case <-changed:
	case <-ctx.Done():
	}
}
