package client

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client/internal/core"
	"github.com/ottla-kafka/ottla/client/internal/liveness"
)

// A cluster replaces a silent broker after about nine seconds, long before a request to it times out. So while a link is
// late, the client asks other brokers who leads now, and ends the link's calls once all of them belong elsewhere. A slow
// broker that still leads keeps its time. failover_transaction.go has the calls that wait for a third broker.

// watchFailovers runs from the first connection until the client is closed.
func (c *Client) watchFailovers() {
	ticker := time.NewTicker(liveness.LateAfter)
	defer ticker.Stop()
	var lastLookup time.Time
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
				due = due || liveness.LookupDue(now, lastLookup, silence)
			}
		}
		if due {
			lastLookup = now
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
		if l.followTransaction(top, coordinators) {
			continue
		}

		broker := liveness.Broker{ID: l.id()}
		_, broker.Listed = top.Brokers[broker.ID]
		moved := func(call *core.Call) bool {
			id, found := coordinators[coordinatorOf(call)]
			return broker.HasLost(call, id, found)
		}

		l.mu.Lock()
		some := slices.ContainsFunc(l.calls(), moved)
		l.mu.Unlock()
		// The lookup has taken time, in which the broker may have responded.
		if some && l.lateFor(time.Now()) > 0 {
			l.breakOff(errTakenOver, func(call *core.Call) bool { return liveness.IsOverdue(call) || moved(call) })
		}
	}
}

// hasOtherBroker reports whether a broker is left to ask. If all are late, the fault is probably on this side.
func (c *Client) hasOtherBroker(late []*link) bool {
	for id := range c.Topology().Brokers {
		if !slices.ContainsFunc(late, func(l *link) bool { return l.id() == id && !l.mayWaitForOther() }) {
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
	lookUp := func(k coordKey) {
		if !slices.Contains(keys[k.kind], k.key) {
			keys[k.kind] = append(keys[k.kind], k.key)
		}
	}
	needsMetadata := false
	for _, l := range late {
		l.mu.Lock()
		for _, call := range l.calls() {
			if k := coordinatorOf(call); k.key == "" {
				needsMetadata = true
			} else {
				lookUp(k)
			}
		}
		if call := l.oldestInTransaction(); call != nil {
			needsMetadata = true
			if call.State.LookedUp < 0 {
				lookUp(transactionOf(call))
			}
		}
		l.mu.Unlock()
	}

	brief, cancel := context.WithTimeout(c.ctx, liveness.LateAfter)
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
