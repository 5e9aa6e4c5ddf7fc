package replica

import (
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/replica/machine"
)

// A Watcher is a fetch session that reads a partition only after it has changed. Its methods must not block.
type Watcher interface {
	// Stirred is called after each change that a read could show, without a lock. After one with last, no other comes.
	Stirred(last bool)
	// LastFetch returns the broker whose session it is, and when its last Fetch arrived; machine.NoBroker for a consumer. It takes no lock.
	LastFetch() (broker int32, at time.Time)
}

// Watch has w told of all changes from now on.
func (p *Partition) Watch(w Watcher) {
	p.mu.Lock()
	defer p.mu.Unlock()
	all := append(slices.Clip(p.watching()), w)
	p.watchers.Store(&all)
}

// Unwatch ends Watch.
func (p *Partition) Unwatch(w Watcher) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.countFetch(w)
	rest := slices.DeleteFunc(slices.Clone(p.watching()), func(o Watcher) bool { return o == w })
	p.watchers.Store(&rest)
}

func (p *Partition) watching() []Watcher {
	if all := p.watchers.Load(); all != nil {
		return *all
	}
	return nil
}

// Stir tells the watchers of a change. Options.Changed has to call it; the partition does for changes that nobody else waits for.
func (p *Partition) Stir() {
	for _, w := range p.watching() {
		w.Stirred(false)
	}
}

// dismissWatchers tells them that the replica has ended.
func (p *Partition) dismissWatchers() {
	p.mu.Lock()
	all := p.watching()
	p.watchers.Store(nil)
	p.mu.Unlock()
	for _, w := range all {
		w.Stirred(true)
	}
}

// logMoved is called when the log start has moved, or the log was cut or has ended.
func (p *Partition) logMoved() {
	p.Stir()
	if f := p.fetcher.Load(); f != nil {
		f.noteMoved(p.Key)
	}
}

// countFetches tells the machine of the fetches that have left this partition out, before its log grows. mu is held.
func (p *Partition) countFetches() {
	if !p.Shared() {
		return
	}
	for _, w := range p.watching() {
		p.countFetch(w)
	}
}

func (p *Partition) countFetch(w Watcher) {
	if broker, at := w.LastFetch(); broker != machine.NoBroker {
		p.m.FetchedAgain(at, broker)
	}
}

// InSync reports whether this broker leads, and a follower that has fetched from it is in the ISR.
func (p *Partition) InSync(broker int32) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.m.Position(broker).InSync
}
