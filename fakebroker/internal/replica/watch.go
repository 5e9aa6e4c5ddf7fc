package replica

import (
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/replica/machine"
)

// A Watcher is a fetch session that reads a partition only after it has changed. Its methods must not block.
type Watcher interface {
	// PartitionChanged is called after each change that a fetch could see, without a lock. last marks the final call.
	PartitionChanged(last bool)
	// LastFetch returns the session's follower, or machine.NoBroker for a consumer, and the arrival time of its last
	// Fetch. It takes no lock.
	LastFetch() (broker int32, at time.Time)
}

// Watch notifies w of all changes from now on.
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

// Notify informs the watchers of a change. Options.Changed must call it. The partition calls it itself for changes that
// concern only watchers.
func (p *Partition) Notify() {
	for _, w := range p.watching() {
		w.PartitionChanged(false)
	}
}

// dismissWatchers sends the watchers their final notification and removes them.
func (p *Partition) dismissWatchers() {
	p.mu.Lock()
	all := p.watching()
	p.watchers.Store(nil)
	p.mu.Unlock()
	for _, w := range all {
		w.PartitionChanged(true)
	}
}

// logMoved is called when the log start offset moves, or the log is truncated or becomes unusable.
func (p *Partition) logMoved() {
	p.Notify()
	if f := p.fetcher.Load(); f != nil {
		f.noteMoved(p.Key)
	}
}

// countFetches records the incremental fetches that omitted this partition. Call it before the log grows, with mu held.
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
