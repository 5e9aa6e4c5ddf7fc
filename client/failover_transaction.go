package client

import (
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/client/internal/core"
	"github.com/ottla-kafka/ottla/client/internal/liveness"
)

// Before a broker appends the first records or offsets of a transaction, it asks the transaction's coordinator
// (KIP-890). If that one's host is silent, the healthy broker holds the request for its own request.timeout.ms, also
// when another broker has long taken over. Only a new request makes it ask the new coordinator.

var errCoordinatorGone = fmt.Errorf("%w, and the transaction has another coordinator now", ErrTimeout)

func transactionOf(call *core.Call) coordKey {
	return coordKey{TransactionCoordinator, call.TransactionalID}
}

// cachedCoordinator returns the broker that coordinates a call's transaction as far as the client knows, or -1.
func (c *Client) cachedCoordinator(call *core.Call) int32 {
	if call.TransactionalID == "" {
		return -1
	}
	id, known := c.coords.get(TransactionCoordinator, call.TransactionalID)
	if !known || !c.Topology().lists(id) {
		return -1
	}
	return id
}

func (t *Topology) lists(broker int32) bool {
	_, listed := t.Brokers[broker]
	return listed
}

// oldestInTransaction returns the call that the broker works on, if that is part of a transaction, and otherwise nil.
// The caller holds l.mu.
func (l *link) oldestInTransaction() *core.Call {
	oldest, waits := l.inflight.Oldest()
	if !waits || oldest.Value.TransactionalID == "" {
		return nil
	}
	return oldest.Value
}

// mayWaitForOther reports whether the link's silence may be that of a coordinator on another broker.
func (l *link) mayWaitForOther() bool {
	id := l.id()
	l.mu.Lock()
	defer l.mu.Unlock()
	call := l.oldestInTransaction()
	return call != nil && liveness.MayWaitForOther(call, id)
}

// followTransaction ends a late link's connection if its oldest call waits for a coordinator that is gone, and reports
// whether it has. The broker serves no later call of the connection meanwhile, so those end too. coordinators is the
// result of a lookup.
func (l *link) followTransaction(top *Topology, coordinators map[coordKey]int32) bool {
	id := l.id()
	stranded := func() bool {
		call := l.oldestInTransaction()
		return call != nil && liveness.Stranded(call, id, top.lists)
	}

	l.mu.Lock()
	if call := l.oldestInTransaction(); call != nil && call.State.LookedUp < 0 {
		if found, ok := coordinators[transactionOf(call)]; ok && top.lists(found) {
			call.State.LookedUp = found
		}
	}
	ends := stranded() && l.silence(time.Now()).LateFor() > 0 // the broker may have responded during the lookup
	l.mu.Unlock()

	if ends {
		l.breakOff(errCoordinatorGone, func(*core.Call) bool { return stranded() })
	}
	return ends
}
