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
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// Options belong to a broker. All its partitions and fetchers share them.
type Options struct {
	Machine machine.Options
	Logger  *slog.Logger
	// Changed is called when a leader's log has grown, and when the high watermark of a partition has moved, or its role or log start:
	// everything that waits for the partition has to look again. No lock is held. It must not block.
	Changed func(p *Partition)
	// Alter sends a proposed ISR to the controller, again and again until there is an answer. That goes to Partition.Altered. It
	// must not block.
	Alter func(p *Partition, a *machine.Alteration)
	// Copied is told how many bytes a follower has got from its leader. It must not block. Nil: nobody.
	Copied func(k machine.Key, bytes int)
	// Observer is for tests. Nil: nobody.
	Observer Observer
}

// Observer sees what happens to the replicas of a broker. Tests hand it on to package invariants.
type Observer interface {
	// Wrote is called for a new Partition, and after each change of its log. It may read the log. copied is what a follower has appended.
	Wrote(p *Partition, copied []byte)
	// Decided is called with the lock of the partition, before anybody hears of the effects.
	Decided(p *Partition, m *machine.Partition, e machine.Effects)
}

// showLog tells the Observer that the log has changed. No lock is held.
func (p *Partition) showLog(copied []byte) {
	if p.o.Observer != nil {
		p.o.Observer.Wrote(p, copied)
	}
}

// Partition is this broker's replica of a partition: its log and what is decided about it. All methods may be called from any
// goroutine. Those that only ask never wait, so a purgatory can call them.
type Partition struct {
	Key    machine.Key
	Topic  string
	Log    *storage.Log
	o      *Options
	shared atomic.Bool // other brokers have replicas, too

	missedMarkerIn atomic.Int64              // the leader epoch in which it has started over for that reason, plus one
	watchers       atomic.Pointer[[]Watcher] // replaced under mu, never changed
	fetcher        atomic.Pointer[Fetcher]   // that copies it; nil for none

	mu       sync.Mutex // for work in memory only
	m        *machine.Partition
	failed   bool          // Offline was called
	warnedAt time.Time     // that it cannot append
	writers  int           // to the log, at present
	changing chan struct{} // closed when a change of the role is over; nil if there is none
	idle     chan struct{} // closed when the last writer is done, for the change that waits
}

// NewPartition makes a replica that does nothing until Become.
func NewPartition(o *Options, key machine.Key, topic string, log *storage.Log, minInSync int) *Partition {
	p := &Partition{Key: key, Topic: topic, Log: log, o: o, m: machine.NewPartition(&o.Machine, log, minInSync)}
	log.SetPurgeGuard(p.purging)
	log.OnMove(p.logMoved)
	p.showLog(nil)
	return p
}

// Shared reports whether other brokers have replicas, too.
func (p *Partition) Shared() bool { return p.shared.Load() }

// lock takes mu when no change of the role is under way.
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

// done carries out effects and gives mu back.
func (p *Partition) done(e machine.Effects) {
	if p.o.Observer != nil {
		p.o.Observer.Decided(p, p.m, e)
	}
	if e.Watermark != 0 {
		p.Log.SetHighWatermark(e.Watermark)
	}
	p.mu.Unlock()
	p.tell(e)
}

// tell is the part of the effects that others hear of.
func (p *Partition) tell(e machine.Effects) {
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

// Become takes what a new metadata image says. It waits until nobody writes to the log. After an error of the disk the partition is
// offline.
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
		p.Log.LogEndOffset() // opens the log if it is not open: that must not happen under a lock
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
	p.done(e)
	p.Stir() // also for another ISR
	return err
}

// Offline ends the replica for good: its disk has failed, or it is not here any more. It waits for nobody, so a writer may call it.
func (p *Partition) Offline() {
	p.mu.Lock()
	p.failed = true
	p.done(p.m.Offline())
	p.dismissWatchers()
}

// Appended is what came of an append.
type Appended struct {
	storage.AppendInfo
	Epoch     int32 // the leader epoch that it was appended in; -1 if this broker may not write, and write was not called
	Committed bool  // the high watermark is behind it already
}

// Append has write append something to the log if this broker leads the partition. write gets the leader epoch, which stays the same
// until it returns. What is not committed yet is when the high watermark is behind LastOffset; Acknowledged tells.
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
	p.showLog(nil)
	var e machine.Effects
	p.mu.Lock()
	p.wrote()
	if err == nil && !a.Duplicate {
		e = p.m.Appended(now, a.LastOffset+1)
		e.Recheck = true // followers wait for the log end
	}
	p.done(e)
	a.Committed = err == nil && (e.Watermark > a.LastOffset || a.Duplicate && p.Log.HighWatermark() > a.LastOffset)
	return a, err
}

// wrote notes the end of a write. mu is held.
func (p *Partition) wrote() {
	if p.writers--; p.writers == 0 && p.idle != nil {
		close(p.idle)
		p.idle = nil
	}
}

// Acknowledged tells whether a producer with acks=all can be answered, and how; see machine.Partition.
func (p *Partition) Acknowledged(epoch int32, end int64) (bool, errcode.Code) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.m.Acknowledged(epoch, end)
}

// MayRead judges a consumer's request, and a follower's that has waited; see machine.Partition.
func (p *Partition) MayRead(epoch int32, leaderOnly bool) errcode.Code {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.m.MayRead(epoch, leaderOnly)
}

// Settled is false while a new leader cannot tell the latest offset yet; see machine.Partition.
func (p *Partition) Settled() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.m.Settled()
}

// Awaited returns the replicas in sync that have not fetched from this leader yet; see machine.Partition.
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

// ReadReplica is the replica that a consumer in a rack had better read from, machine.NoBroker for the leader.
func (p *Partition) ReadReplica(rack string, offset int64) int32 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.m.ReadReplica(rack, offset)
}

// SetMinInSync takes a new min.insync.replicas.
func (p *Partition) SetMinInSync(now time.Time, n int) {
	p.lock()
	p.done(p.m.SetMinInSync(now, n))
}

// Fetched takes a follower's fetch, before the log is read for it.
func (p *Partition) Fetched(now time.Time, q *machine.Fetch) machine.FetchAnswer {
	p.lock()
	before := p.m.Position(q.Replica)
	a, e := p.m.Fetched(now, q)
	moved := p.m.Position(q.Replica) != before
	p.done(e)
	if moved && e.Watermark == 0 { // consumers may be sent to the follower now
		p.Stir()
	}
	return a
}

// Tick has replicas leave the ISR that lag. Call it at least twice in replica.lag.time.max.ms.
func (p *Partition) Tick(now time.Time) {
	p.lock()
	p.done(p.m.Tick(now))
}

// Altered takes the controller's answer to a proposed ISR.
func (p *Partition) Altered(now time.Time, id uint64, a machine.AlterAnswer) {
	p.lock()
	p.done(p.m.Altered(now, id, a))
	p.Stir()
}

// Registration returns what the controller has decided, as far as this broker knows.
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
