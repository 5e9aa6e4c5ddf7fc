package invariants

import (
	"fmt"
	"hash/maphash"
	"math"
	"slices"
	"sync"

	"github.com/ottla-kafka/ottla/fakebroker/internal/replica/machine"
	"github.com/ottla-kafka/ottla/wire/record"
)

// An Invariant is one of P1 to P10, which the package comment lists.
type Invariant int

// String returns the invariant's name, such as "P3".
func (p Invariant) String() string { return fmt.Sprintf("P%d", int(p)) }

// Checker records what the replicas do, and checks the invariants. It is safe for concurrent use.
type Checker struct {
	// Broken is called for each violation, with a description.
	Broken func(p Invariant, text string)
	// Unsafe turns off P2, P3, P6 and P10. Set it if elections may be unclean, or too many brokers may lose unsynced
	// data.
	Unsafe bool

	mu    sync.Mutex
	seed  maphash.Seed
	parts map[machine.Key]*partition
}

type partition struct {
	name    string
	copies  []*replica
	reg     machine.Registration // the controller's newest
	sums    map[place]uint64     // hash of a log up to the end of a batch
	leaders map[int32]leadership // by leader epoch

	committed    chain // below the high watermark of some leader
	acknowledged chain
	read         chain
}

// replica is the log of one broker.
type replica struct {
	broker int32
	chain
	synced int64
	lost   bool // it lost records in a crash, and the controller does not know yet
}

type place struct {
	offset int64
	epoch  int32
}

// leadership is the leader of one epoch, and its high watermark.
type leadership struct {
	broker int32
	life   int
	high   int64
}

// New returns an empty Checker.
func New(broken func(Invariant, string)) *Checker {
	return &Checker{Broken: broken, seed: maphash.MakeSeed(), parts: map[machine.Key]*partition{}}
}

func (ck *Checker) fail(p Invariant, k *partition, format string, args ...any) {
	ck.Broken(p, "partition "+k.name+": "+fmt.Sprintf(format, args...))
}

func (ck *Checker) partition(k machine.Key) *partition {
	p := ck.parts[k]
	if p == nil {
		p = &partition{name: fmt.Sprintf("%d-%d", k.Topic[15], k.Index), sums: map[place]uint64{}, leaders: map[int32]leadership{}}
		p.reg.PartitionEpoch = -1
		p.reg.LeaderEpoch = -1
		p.reg.Leader = machine.NoBroker
		ck.parts[k] = p
	}
	return p
}

func (p *partition) replica(broker int32) *replica {
	i := slices.IndexFunc(p.copies, func(r *replica) bool { return r.broker == broker })
	if i < 0 {
		i = len(p.copies)
		p.copies = append(p.copies, &replica{broker: broker})
	}
	return p.copies[i]
}

// Appended records batches that a broker has appended to its log.
func (ck *Checker) Appended(k machine.Key, broker int32, batches []byte) {
	ck.mu.Lock()
	defer ck.mu.Unlock()
	p := ck.partition(k)
	r := p.replica(broker)
	for rest := batches; len(rest) > 0; {
		one, after, err := record.Next(rest)
		if err != nil {
			ck.fail(8, p, "broker %d appends half a batch: %v", broker, err)
			return
		}
		h, _ := record.ParseHeader(one)
		past, epoch := uint64(0), int32(-1)
		if n := len(r.batches); n > 0 {
			past, epoch = r.batches[n-1].sum, r.batches[n-1].epoch
		}
		b := batch{h.BaseOffset, h.NextOffset(), h.PartitionLeaderEpoch, ck.sum(past, one)}
		if b.base < r.end() || b.epoch < epoch {
			ck.fail(8, p, "broker %d appends offset %d of epoch %d to a log that ends at %d in epoch %d", broker, b.base, b.epoch, r.end(), epoch)
		}
		at := place{b.base, b.epoch}
		if known, ok := p.sums[at]; ok && known != b.sum {
			ck.fail(8, p, "broker %d has another offset %d of epoch %d, or another past below it", broker, b.base, b.epoch)
		}
		p.sums[at] = b.sum
		r.batches = append(r.batches, b)
		rest = after
	}
}

// End returns a broker's log end offset according to the recorded events.
func (ck *Checker) End(k machine.Key, broker int32) int64 {
	ck.mu.Lock()
	defer ck.mu.Unlock()
	return ck.partition(k).replica(broker).end()
}

// Name sets a partition's name in reports.
func (ck *Checker) Name(k machine.Key, name string) {
	ck.mu.Lock()
	defer ck.mu.Unlock()
	ck.partition(k).name = name
}

// Truncated records a truncation.
func (ck *Checker) Truncated(k machine.Key, broker int32, offset int64) {
	ck.mu.Lock()
	defer ck.mu.Unlock()
	p := ck.partition(k)
	r := p.replica(broker)
	r.truncate(offset)
	r.synced = min(r.synced, offset)
	ck.inSync(p)
}

// StartedOver records that a broker has dropped its log and restarts at offset. From then on, its history below offset
// counts as the leader's.
func (ck *Checker) StartedOver(k machine.Key, broker, leader int32, offset int64) {
	ck.mu.Lock()
	defer ck.mu.Unlock()
	p := ck.partition(k)
	r, from := p.replica(broker), p.replica(leader)
	r.synced = min(r.synced, offset)
	if from.end() >= offset { // else the leader has lost its log since
		r.batches = slices.Clone(from.batches)
	}
	r.truncate(offset)
}

// Synced records that a log is durable up to offset.
func (ck *Checker) Synced(k machine.Key, broker int32, offset int64) {
	ck.mu.Lock()
	defer ck.mu.Unlock()
	r := ck.partition(k).replica(broker)
	r.synced = max(r.synced, offset)
}

// Restarted records a broker's log end offset after a restart.
func (ck *Checker) Restarted(k machine.Key, broker int32, end int64) {
	ck.mu.Lock()
	defer ck.mu.Unlock()
	p := ck.partition(k)
	r := p.replica(broker)
	if end < r.synced {
		ck.fail(9, p, "the log of broker %d ends at %d after a crash, synced was everything below %d", broker, end, r.synced)
	}
	if end < r.end() {
		r.lost = true
		r.truncate(end)
	}
}

// Decided records a partition change by the controller. basis is the partition epoch that it was based on.
func (ck *Checker) Decided(k machine.Key, basis int32, reg machine.Registration) {
	ck.mu.Lock()
	defer ck.mu.Unlock()
	p := ck.partition(k)
	old := p.reg
	switch {
	case basis != old.PartitionEpoch || reg.PartitionEpoch != old.PartitionEpoch+1:
		ck.fail(5, p, "a change from partition epoch %d to %d, the newest is %d", basis, reg.PartitionEpoch, old.PartitionEpoch)
	case reg.LeaderEpoch < old.LeaderEpoch || (reg.LeaderEpoch == old.LeaderEpoch && reg.Leader != old.Leader):
		ck.fail(5, p, "leader %d of epoch %d after leader %d of epoch %d", reg.Leader, reg.LeaderEpoch, old.Leader, old.LeaderEpoch)
	}
	if reg.Leader != machine.NoBroker && !slices.Contains(reg.ISR, reg.Leader) {
		ck.fail(4, p, "leader %d is not in sync: %v", reg.Leader, reg.ISR)
	}
	p.reg = reg
	ck.inSync(p)
}

// Registered records a broker's new registration. Call it after the controller has removed the broker from the ISRs
// where it may lack records.
func (ck *Checker) Registered(broker int32) {
	ck.mu.Lock()
	defer ck.mu.Unlock()
	for _, p := range ck.parts {
		if r := p.replica(broker); !slices.Contains(p.reg.ISR, broker) {
			r.lost = false
		}
	}
}

// Leads records that a broker becomes the leader. life is the number of times it has started.
func (ck *Checker) Leads(k machine.Key, broker int32, life int, epoch int32, high int64) {
	ck.mu.Lock()
	defer ck.mu.Unlock()
	p := ck.partition(k)
	if known, ok := p.leaders[epoch]; ok && (known.broker != broker || known.life != life) {
		ck.fail(5, p, "broker %d leads epoch %d, which broker %d has led", broker, epoch, known.broker)
	}
	p.leaders[epoch] = leadership{broker, life, high}
	if ck.Unsafe || epoch != p.reg.LeaderEpoch {
		return // a later leader may have been elected already
	}
	r := p.replica(broker)
	if end := p.acknowledged.end(); end > r.end() || !p.acknowledged.agrees(&r.chain, math.MaxInt64) {
		ck.fail(2, p, "leader %d of epoch %d has a log up to %d without all that was acknowledged up to %d", broker, epoch, r.end(), end)
	}
	if end := p.read.end(); end > r.end() || !p.read.agrees(&r.chain, math.MaxInt64) {
		ck.fail(10, p, "leader %d of epoch %d has a log up to %d without all that was read up to %d", broker, epoch, r.end(), end)
	}
}

// Moved records a replica's new high watermark, with the ISR and min.insync.replicas that the replica knows.
func (ck *Checker) Moved(k machine.Key, broker int32, as *machine.Partition, high int64, minISR int) {
	ck.mu.Lock()
	defer ck.mu.Unlock()
	p, reg := ck.partition(k), as.Registration()
	r := p.replica(broker)
	if as.Role() == machine.Leader {
		epoch := p.leaders[reg.LeaderEpoch]
		if high < epoch.high {
			ck.fail(1, p, "leader %d of epoch %d lowers the high watermark from %d to %d", broker, reg.LeaderEpoch, epoch.high, high)
		}
		if len(reg.ISR) < min(minISR, len(reg.Replicas)) && high > epoch.high {
			ck.fail(7, p, "leader %d moves the high watermark to %d with in-sync replicas %v, the minimum is %d", broker, high, reg.ISR, minISR)
		}
		epoch.high = high
		p.leaders[reg.LeaderEpoch] = epoch
	}
	if ck.Unsafe {
		return
	}
	if !p.committed.agrees(&r.chain, high) {
		ck.fail(6, p, "broker %d (%s) has other records below its high watermark %d than are committed", broker, as.Role(), high)
	}
	if as.Role() == machine.Leader {
		p.committed.learn(&r.chain, high)
		ck.inSync(p)
	}
}

// inSync checks P3.
func (ck *Checker) inSync(p *partition) {
	if ck.Unsafe {
		return
	}
	end := p.committed.end()
	for _, id := range p.reg.ISR {
		if r := p.replica(id); !r.lost && (r.end() < end || !p.committed.agrees(&r.chain, end)) {
			ck.fail(3, p, "broker %d is in sync (%v) and lacks committed records: its log ends at %d, committed is everything below %d",
				id, p.reg.ISR, r.end(), end)
		}
	}
}

// Acknowledged records a successful produce with acks=all, whose records end at the offset end.
func (ck *Checker) Acknowledged(k machine.Key, broker int32, end int64) {
	ck.mu.Lock()
	defer ck.mu.Unlock()
	p := ck.partition(k)
	if r := p.replica(broker); !p.acknowledged.learn(&r.chain, end) && !ck.Unsafe {
		ck.fail(2, p, "broker %d acknowledges offsets below %d, and others were acknowledged there", broker, end)
	}
}

// Read records that a consumer has read a broker's log up to the offset end.
func (ck *Checker) Read(k machine.Key, broker int32, end int64) {
	ck.mu.Lock()
	defer ck.mu.Unlock()
	p := ck.partition(k)
	if r := p.replica(broker); !p.read.learn(&r.chain, end) && !ck.Unsafe {
		ck.fail(10, p, "a consumer reads offsets below %d from broker %d, and others were read there before", end, broker)
	}
}
