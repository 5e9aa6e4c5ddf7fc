package fetch

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/consumer/internal/machine"
	"github.com/ottla-kafka/ottla/consumer/internal/memory"
)

// This file has the fetches that wait for the client's memory budget. Small fetches never wait: they reserve nothing, and
// count when their response arrives.

const (
	// smallAfter is how long the budget may stand still before a topic that has run out gets a small fetch. Between quick
	// consumers the budget moves sooner, and a whole fetch is worth that wait.
	smallAfter = 100 * time.Millisecond
	// starvedAfter is how long a fetch waits for memory before partly read chunks are evicted too.
	starvedAfter = 2 * time.Second
)

// A reservation is the wait of one fetch for the budget.
type reservation struct {
	d     *Driver
	f     *machine.Fetch
	bytes int64

	// standsIn says that f has gone as a small fetch. The wait continues, to find out when usual fetches fit again.
	standsIn bool

	fetches int64     // Budget.Fetches at the last look
	moved   time.Time // when that last changed
	starved bool      // it counts in reservations.starved; protected by Driver.mu
}

// reservations are the fetches that wait for the budget. Driver.mu protects the list.
type reservations struct {
	reserving []*reservation
	starved   atomic.Int32 // those of them that count for Starved
}

func (r *reservation) run() {
	d := r.d
	granted, small := r.await()
	d.mu.Lock()
	r.setStarved(false)
	d.reserving = slices.DeleteFunc(d.reserving, func(other *reservation) bool { return other == r })
	d.mu.Unlock()

	switch {
	case r.standsIn:
		if granted {
			d.budget.Release(r.bytes)
		}
		signal(d.wake)
	case granted:
		d.issue(r.f, r.bytes)
	case small:
		r.sendSmall()
	default:
		d.add(inResident, -int64(r.f.Backlog))
	}
}

// await waits for the memory. It returns early, with small, if the fetch should go without it.
func (r *reservation) await() (granted, small bool) {
	d := r.d
	ctx, cancel := context.WithCancel(d.ctx)
	defer cancel()
	result := make(chan error, 1)
	go func() { result <- d.budget.Acquire(ctx, r.bytes) }() // ends before this function

	look, starve := time.NewTicker(smallAfter), time.NewTicker(starvedAfter)
	defer look.Stop()
	defer starve.Stop()
	work := seam.Track(d.cl, client.Wait{Role: "consumer", Group: d.opts.Group, Partition: -1, Cause: "processing", Hint: budgetHint})
	defer work.Moved()
	for {
		select {
		case err := <-result:
			return err == nil, small
		case <-look.C:
			decided := r.standsIn || small
			if !r.budgetMoved() && !decided && r.goesSmall() {
				small = true
				cancel()
			}
		case <-starve.C:
			if err := r.starve(); err != nil {
				work.Waiting(err)
			} else {
				work.Moved()
			}
		}
	}
}

// budgetMoved reports whether a fetch of the client has got memory since the last call.
func (r *reservation) budgetMoved() bool {
	n := r.d.budget.Fetches()
	if n == r.fetches {
		return false
	}
	r.fetches, r.moved = n, time.Now()
	return true
}

// goesSmall reports whether the wait ends, because a topic has run out or the fetch has missed its turn. The first fetch
// that a topic needs so is sent here, and its wait stands in for all.
func (r *reservation) goesSmall() bool {
	d := r.d
	d.mu.Lock()
	needed := d.topics.served(d.topicState()) > 0
	standsIn := needed && !d.haveStandIn()
	r.standsIn = standsIn
	missed := memory.MissedTurn(d.snapshot(), r.bytes)
	d.mu.Unlock()

	if standsIn {
		r.sendSmall()
	}
	return (needed || missed) && !standsIn
}

func (r *reservation) sendSmall() {
	d, backlog := r.d, r.f.Backlog
	d.mu.Lock()
	shrink(d.topicState().SmallFetch(d.brokers), r.f)
	d.mu.Unlock()
	d.add(inResident, int64(r.f.Backlog-backlog))
	d.issue(r.f, 0)
}

// haveStandIn reports whether the budget has no room for usual fetches.
func (all *reservations) haveStandIn() bool {
	return slices.ContainsFunc(all.reserving, func(r *reservation) bool { return r.standsIn })
}

// starve is called while the wait lasts. If the application is idle for lack of memory, it evicts what it can, and
// returns an error for the table of waits.
func (r *reservation) starve() error {
	d := r.d
	d.mu.Lock()
	lacks := d.topics.served(d.topicState()) < len(d.topics)
	idle := lacks && d.applicationIdle()
	if idle {
		d.evict(true)
	}
	starvedBefore := r.starved
	// Other fetches may merely have reserved the memory. Then one of them makes room within fetch.max.wait.ms.
	r.setStarved(lacks && time.Since(r.moved) >= max(r.f.MaxWait+smallAfter, starvedAfter))
	stuck := idle && starvedBefore && r.starved // neither an eviction nor a batch that has started early has freed enough
	d.mu.Unlock()

	if stuck {
		d.budget.ExcludeHeld()
	}
	if !idle {
		return nil
	}
	used, limit := d.budget.Used()
	return fmt.Errorf("a fetch of %v waits for memory: %d of %d bytes are used", d.fetchedFrom(r.f.Broker), used, limit)
}

// endStarving is called for a plan of small fetches. If it serves all topics, a batch has reason to wait again. It would
// otherwise start with each small response.
func (all *reservations) endStarving(topics topicStocks, s memory.Topics) {
	if all.Starved() && topics.served(s) == len(topics) {
		for _, r := range all.reserving {
			r.setStarved(false)
		}
	}
}

func (r *reservation) setStarved(on bool) {
	switch {
	case on && !r.starved:
		r.d.starved.Add(1)
	case !on && r.starved:
		r.d.starved.Add(-1)
	}
	r.starved = on
}

// Starved reports whether a fetch waits for memory, and no fetch of the client has got any for seconds. Records that
// wait for more should then continue.
func (all *reservations) Starved() bool { return all.starved.Load() > 0 }
