package replica

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/loggers"
	"github.com/ottla-kafka/ottla/fakebroker/internal/replica/machine"
	"github.com/ottla-kafka/ottla/fakebroker/internal/storage"
	"github.com/ottla-kafka/ottla/fakebroker/internal/wait"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// Options belong to a broker. All its partitions and fetchers share them.
type Options struct {
	Machine machine.Options
	Logger  *slog.Logger
	// Changed is called when a leader's log has grown, or a partition's high watermark, role or log start offset has
	// changed. Every delayed request on the partition must then recheck. It is called without a lock, and must not
	// block.
	Changed func(p *Partition)
	// Alter sends a proposed ISR to the controller, and retries until there is a result for Partition.Altered. It must
	// not block.
	Alter func(p *Partition, a *machine.Alteration)
	// Copied is called with the number of bytes that a follower has fetched. It must not block, and may be nil.
	Copied func(k machine.Key, bytes int)
	// Observer is for tests, and may be nil.
	Observer Observer
}

// Observer watches the replicas of a broker. Tests pass what it sees to package invariants.
type Observer interface {
	// Wrote is called for a new Partition, and after each change of its log. It may read the log. copied is what a
	// follower has appended, and is valid during the call.
	Wrote(p *Partition, copied []byte)
	// Decided is called with the partition's lock held, before the effects become visible.
	Decided(p *Partition, m *machine.Partition, e machine.Effects)
}

// observeWrite notifies the Observer that the log has changed. The caller holds no lock.
func (p *Partition) observeWrite(copied []byte) {
	if p.o.Observer != nil {
		p.o.Observer.Wrote(p, copied)
	}
}

// Partition is this broker's replica of a partition: its log and its replication state. It is safe for concurrent use.
// Read-only methods never block, so a purgatory can call them.
type Partition struct {
	Key    machine.Key
	Topic  string
	Log    *storage.Log
	o      *Options
	shared atomic.Bool // other brokers have replicas, too

	missedMarkerIn atomic.Int64              // 1 + the last leader epoch in which a missed marker made it start over
	watchers       atomic.Pointer[[]Watcher] // copied on write, under mu
	fetcher        atomic.Pointer[Fetcher]   // the fetcher that replicates it, or nil

	mu       sync.Mutex // never held during I/O
	m        *machine.Partition
	failed   bool          // Offline was called
	warning  wait.Every    // limits warnings about a failed append
	writers  int           // number of log writes in progress
	changing chan struct{} // non-nil during a role change, and closed at its end
	idle     chan struct{} // closed when the last write ends, for a role change that waits
}

// NewPartition makes a replica that does nothing until Become.
func NewPartition(o *Options, key machine.Key, topic string, log *storage.Log, minInSync int) *Partition {
	p := &Partition{Key: key, Topic: topic, Log: log, o: o, m: machine.NewPartition(&o.Machine, log, minInSync)}
	log.SetPurgeGuard(p.purging)
	log.OnMove(p.logMoved)
	p.observeWrite(nil)
	return p
}

// Shared reports whether other brokers have replicas, too.
func (p *Partition) Shared() bool { return p.shared.Load() }

// lock takes mu, after any role change in progress has ended.
func (p *Partition) lock() {
	for {
		p.mu.Lock()
		c := p.changing
		if c == nil {
			return
		}
		p.mu.Unlock()
		<-c
	}
}

// applyAndUnlock applies effects and unlocks mu.
func (p *Partition) applyAndUnlock(e machine.Effects) {
	if p.o.Observer != nil {
		p.o.Observer.Decided(p, p.m, e)
	}
	if e.Watermark != 0 {
		p.Log.SetHighWatermark(e.Watermark)
	}
	p.mu.Unlock()
	p.notify(e)
}

// notify applies the effects that run without the lock: logging, Options.Changed and Options.Alter.
func (p *Partition) notify(e machine.Effects) {
	if e.Notable {
		p.o.Logger.Log(context.Background(), loggers.Notice, "partition "+e.Note, "topic", p.Topic, "partition", p.Key.Index)
	} else if e.Note != "" {
		p.o.Logger.Info("partition "+e.Note, "topic", p.Topic, "partition", p.Key.Index)
	}
	if e.Watermark != 0 || e.Recheck {
		p.o.Changed(p)
	}
	if e.Alter != nil {
		p.o.Alter(p, e.Alter)
	}
}

// Become applies the partition's state from a new metadata image. It waits for the log writes in progress. A disk error
// takes the partition offline.
func (p *Partition) Become(now time.Time, r machine.Registration) error {
	p.lock()
	p.changing = make(chan struct{})
	if p.writers > 0 {
		idle := make(chan struct{})
		p.idle = idle
		p.mu.Unlock()
		<-idle
		p.mu.Lock()
	}
	if len(r.Replicas) > 1 {
		p.mu.Unlock()
		p.shared.Store(true)
		p.Log.LogEndOffset() // opens an unopened log, which must not happen under the lock
		p.mu.Lock()
	}
	e := p.m.Become(now, r)
	var err error
	if e.EpochBegan {
		p.mu.Unlock()
		err = p.Log.AssignEpochStart(r.LeaderEpoch)
		p.mu.Lock()
	}
	if err != nil || p.failed {
		e = p.m.Offline()
	}
	p.shared.Store(len(r.Replicas) > 1)
	close(p.changing)
	p.changing = nil
	p.applyAndUnlock(e)
	p.Notify() // also if only the ISR has changed
	return err
}

// Offline takes the replica offline for good, because its disk has failed or it was removed from this broker. It does
// not wait for writes, so a writer may call it.
func (p *Partition) Offline() {
	p.mu.Lock()
	p.failed = true
	p.applyAndUnlock(p.m.Offline())
	p.dismissWatchers()
}

// Appended is the result of Partition.Append.
type Appended struct {
	storage.AppendInfo
	Epoch     int32 // leader epoch of the append; -1 if it was rejected before write was called
	Committed bool  // the high watermark is past the records already
}

// Append calls write to append to the log, if this broker leads the partition. write gets the leader epoch, which
// cannot change until it returns. The records are committed when the high watermark passes LastOffset; Acknowledged
// reports that.
func (p *Partition) Append(now time.Time, acksAll bool, write func(epoch int32) (storage.AppendInfo, error)) (a Appended, err error) {
	p.lock()
	if code := p.m.MayWrite(acksAll); code != errcode.None {
		p.mu.Unlock()
		a.Epoch = -1
		return a, code
	}
	a.Epoch = p.m.Registration().LeaderEpoch
	p.countFetches()
	p.writers++
	p.mu.Unlock()
	a.AppendInfo, err = write(a.Epoch)
	p.observeWrite(nil)
	var e machine.Effects
	p.mu.Lock()
	p.endWrite()
	if err == nil && !a.Duplicate {
		e = p.m.Appended(now, a.LastOffset+1)
		e.Recheck = true // followers wait for the log end
	}
	p.applyAndUnlock(e)
	a.Committed = err == nil && (e.Watermark > a.LastOffset || (a.Duplicate && p.Log.HighWatermark() > a.LastOffset))
	return a, err
}

// endWrite records the end of a log write. The caller holds mu.
func (p *Partition) endWrite() {
	p.writers--
	if p.writers == 0 && p.idle != nil {
		close(p.idle)
		p.idle = nil
	}
}

// Acknowledged reports whether a produce with acks=all is complete, and its error code; see machine.Partition.
func (p *Partition) Acknowledged(epoch int32, end int64) (bool, errcode.Code) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.m.Acknowledged(epoch, end)
}

// MayRead validates a consumer's fetch, or a follower's delayed fetch; see machine.Partition.
func (p *Partition) MayRead(epoch int32, leaderOnly bool) errcode.Code {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.m.MayRead(epoch, leaderOnly)
}

// Settled is false while a new leader does not know the latest committed offset yet; see machine.Partition.
func (p *Partition) Settled() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.m.Settled()
}

// Awaited returns the in-sync replicas that have not fetched from this leader yet; see machine.Partition.
func (p *Partition) Awaited() []int32 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.m.Awaited()
}

// LowWatermark is the lowest log start of all replicas that are alive or may be elected, for DeleteRecords.
func (p *Partition) LowWatermark() int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.m.LowWatermark()
}

// ReadReplica returns the preferred read replica for a consumer in a rack (KIP-392), or machine.NoBroker for the
// leader.
func (p *Partition) ReadReplica(rack string, offset int64) int32 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.m.ReadReplica(rack, offset)
}

// SetMinInSync sets min.insync.replicas.
func (p *Partition) SetMinInSync(now time.Time, n int) {
	p.lock()
	p.applyAndUnlock(p.m.SetMinInSync(now, n))
}

// Fetched records a follower's fetch. Call it before reading the log for that fetch.
func (p *Partition) Fetched(now time.Time, q *machine.Fetch) machine.FetchResult {
	p.lock()
	before := p.m.Position(q.Replica)
	a, e := p.m.Fetched(now, q)
	moved := p.m.Position(q.Replica) != before
	p.applyAndUnlock(e)
	if moved && e.Watermark == 0 { // the follower may have become a preferred read replica
		p.Notify()
	}
	return a
}

// Tick proposes to remove lagging replicas from the ISR. Call it at least twice per replica.lag.time.max.ms.
func (p *Partition) Tick(now time.Time) {
	p.lock()
	p.applyAndUnlock(p.m.Tick(now))
}

// Altered applies the controller's result for a proposed ISR.
func (p *Partition) Altered(now time.Time, id uint64, a machine.AlterResult) {
	p.lock()
	p.applyAndUnlock(p.m.Altered(now, id, a))
	p.Notify()
}

// Registration returns the partition's latest state from the controller that this broker knows.
func (p *Partition) Registration() machine.Registration {
	p.mu.Lock()
	defer p.mu.Unlock()
	return *p.m.Registration()
}

// purging is the storage.PurgeGuard of the log.
func (p *Partition) purging(below int64) (needed int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.m.Purging(time.Now(), below)
}
