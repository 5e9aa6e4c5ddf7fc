package invariants

import (
	"fmt"
	"hash/maphash"
	"maps"
	"sync"

	"github.com/ottla-kafka/ottla/fakebroker/internal/raft/machine"
	"github.com/ottla-kafka/ottla/wire/record"
)

// An Invariant is one of R1 to R10, which the package comment lists.
type Invariant int

// String returns the invariant's name, such as "R3".
func (p Invariant) String() string { return fmt.Sprintf("R%d", int(p)) }

// Checker records what the replicas do, and checks the invariants. It is safe for concurrent use.
type Checker struct {
	// Broken is called on a violation, with a description.
	Broken func(p Invariant, text string)

	mu        sync.Mutex
	seed      maphash.Seed
	copies    map[machine.Replica]*replicaLog
	leaders   map[int32]leadership       // by epoch
	votes     map[ballot]machine.Replica // votes that were sent, whatever the disk says
	sums      map[place]uint64           // hash of a log up to the end of a batch
	committed map[int64]uint64           // hash of the committed log up to an offset
	highs     map[int32]int64            // what the leader of an epoch has committed
	high      int64                      // the highest offset that was ever committed
	states    map[int64]uint64           // hash of the state machines, by offset
}

// place is where a batch is.
type place struct {
	offset int64
	epoch  int32
}

// ballot is a replica's vote in an epoch.
type ballot struct {
	who   machine.Replica
	epoch int32
}

// leadership is the leader of an epoch, and the number of times it had started.
type leadership struct {
	who  machine.Replica
	life int
}

// replicaLog is the log of one replica, as it is on its disk.
type replicaLog struct {
	life     int // counts its starts
	election machine.Election
	start    int64 // a snapshot covers everything below
	batches  []batch
	high     int64
	counted  int64 // its log was compared with the committed log up to here
}

type batch struct {
	base, end int64
	epoch     int32
	sum       uint64 // hash of the log up to the batch's end
	durable   bool
}

// New returns an empty Checker.
func New(broken func(Invariant, string)) *Checker {
	return &Checker{Broken: broken, seed: maphash.MakeSeed(), copies: map[machine.Replica]*replicaLog{},
		leaders: map[int32]leadership{}, votes: map[ballot]machine.Replica{},
		sums: map[place]uint64{}, committed: map[int64]uint64{0: 0}, highs: map[int32]int64{}, states: map[int64]uint64{}}
}

func (ck *Checker) fail(p Invariant, format string, args ...any) {
	ck.Broken(p, fmt.Sprintf(format, args...))
}

// Started records the startup of a replica, with the state in its directory. Records that its log has lost must not
// have been durable. Extra records were written just before it died; read returns the log from an offset on.
func (ck *Checker) Started(who machine.Replica, e *machine.Election, log *machine.History, read func(from int64) []byte) {
	ck.mu.Lock()
	defer ck.mu.Unlock()
	c := ck.copies[who]
	if c == nil {
		c = &replicaLog{election: machine.Election{Epoch: -1}}
		ck.copies[who] = c
	}
	c.life++
	if (log.Start > c.start && log.Start == log.End) || log.Start > c.end() {
		if log.Start > ck.high {
			ck.fail(8, "replica %d begins after a checkpoint of offsets below %d, committed are %d", who.ID, log.Start, ck.high)
		}
		// It had fetched a snapshot just before it died.
		c.start = log.Start
		c.batches = nil
		c.counted = log.Start
	}
	if end := c.end(); log.End < end {
		if i := c.find(log.End); i < len(c.batches) && c.batches[i].durable {
			ck.fail(4, "replica %d lost offset %d, which was on its disk", who.ID, c.batches[i].base)
		}
		c.truncate(log.End)
	}
	if log.End > c.end() {
		ck.append(who, c, read(c.end()), true)
	}
	for i := range c.batches {
		c.batches[i].durable = true // a start syncs the log before anything else
	}
	c.high = 0
	if e != nil {
		if e.Voted.ID == c.election.Voted.ID && e.Voted.DirectoryID.IsZero() { // the file of a static quorum names only the node
			c.election.Voted.DirectoryID = e.Voted.DirectoryID
		}
		ck.elected(who, c, nil, *e)
	}
}

// Complete reports whether a replica has all that is committed on its disk.
func (ck *Checker) Complete(who machine.Replica) bool {
	ck.mu.Lock()
	defer ck.mu.Unlock()
	c := ck.copies[who]
	return c != nil && ck.holds(c, ck.high, ck.committed[ck.high])
}

// Lost forgets a replica whose disk is gone. Epochs that no other disk knows may then be used again.
func (ck *Checker) Lost(who machine.Replica) {
	ck.mu.Lock()
	defer ck.mu.Unlock()
	delete(ck.copies, who)
	known := int32(0)
	for _, c := range ck.copies {
		known = max(known, c.election.Epoch)
	}
	maps.DeleteFunc(ck.leaders, func(epoch int32, _ leadership) bool { return epoch > known })
	maps.DeleteFunc(ck.sums, func(at place, _ uint64) bool { return at.epoch > known })
	maps.DeleteFunc(ck.votes, func(b ballot, _ machine.Replica) bool { return b.epoch > known })
}

func (c *replicaLog) end() int64 {
	if n := len(c.batches); n > 0 {
		return c.batches[n-1].end
	}
	return c.start
}

// find returns the index of the first batch that ends after offset.
func (c *replicaLog) find(offset int64) int {
	i := len(c.batches)
	for i > 0 && c.batches[i-1].end > offset {
		i--
	}
	return i
}

func (c *replicaLog) truncate(offset int64) { c.batches = c.batches[:c.find(offset)] }

// sumAt returns the hash of a log up to offset, or false if no batch ends there.
func (ck *Checker) sumAt(c *replicaLog, offset int64) (uint64, bool) {
	if offset <= c.start {
		sum, ok := ck.committed[offset]
		return sum, ok
	}
	if i := c.find(offset - 1); i < len(c.batches) && c.batches[i].end == offset {
		return c.batches[i].sum, true
	}
	return 0, false
}

// Truncating is called before a replica truncates its log. If it dies during the truncation, records that it did not
// know to be committed may be gone without a step.
func (ck *Checker) Truncating(who machine.Replica, offset int64) {
	ck.mu.Lock()
	defer ck.mu.Unlock()
	c := ck.copies[who]
	for i := c.find(max(offset, c.high)); i < len(c.batches); i++ {
		c.batches[i].durable = false
	}
}

// Stepped records a step of a replica. Call it after the disk effects are durable, and before the messages are sent.
// next is the result of Persist.
func (ck *Checker) Stepped(who machine.Replica, m *machine.Machine, ev machine.Event, e *machine.Effects, next machine.Event) {
	ck.mu.Lock()
	defer ck.mu.Unlock()
	c := ck.copies[who]
	if e.Election != nil {
		ck.elected(who, c, ev, *e.Election)
	}
	ck.voted(who, m, ev, e)
	if e.Truncate != nil {
		if *e.Truncate < c.high {
			ck.fail(4, "replica %d truncates its log at %d, committed are %d", who.ID, *e.Truncate, c.high)
		}
		if sets := m.Log().Voters; len(sets) > 0 && sets[len(sets)-1].Offset >= *e.Truncate {
			ck.fail(7, "replica %d truncates its log at %d, and goes on with the voters of offset %d", who.ID, *e.Truncate, sets[len(sets)-1].Offset)
		}
		c.truncate(*e.Truncate)
	}
	if f, ok := ev.(machine.Fetched); ok && f.Whole {
		ck.restarted(who, c, m, f.ID)
	}
	if len(e.Append) > 0 && next == (machine.Written{}) {
		from := c.end()
		ck.append(who, c, e.Append, e.Flush)
		if m.Role() == machine.Leader {
			ck.changed(who, m, from)
		}
	}
	if e.Watermark != nil {
		ck.moved(who, c, m, *e.Watermark)
	}
	if m.Role() == machine.Leader {
		ck.leads(who, c, m)
	}
}

// append checks R3.
func (ck *Checker) append(who machine.Replica, c *replicaLog, batches []byte, durable bool) {
	for rest := batches; len(rest) > 0; {
		one, after, err := record.Next(rest)
		if err != nil {
			ck.fail(3, "replica %d appends half a batch: %v", who.ID, err)
			return
		}
		h, _ := record.ParseHeader(one)
		before, ok := ck.sumAt(c, h.BaseOffset)
		if !ok {
			ck.fail(3, "replica %d appends offset %d to a log that ends at %d", who.ID, h.BaseOffset, c.end())
			return
		}
		var sum maphash.Hash
		sum.SetSeed(ck.seed)
		maphash.WriteComparable(&sum, before)
		sum.Write(one)
		b := batch{h.BaseOffset, h.NextOffset(), h.PartitionLeaderEpoch, sum.Sum64(), durable}
		at := place{b.base, b.epoch}
		if known, ok := ck.sums[at]; ok && known != b.sum {
			ck.fail(3, "replica %d has another offset %d of epoch %d, or another past below it", who.ID, b.base, b.epoch)
		}
		ck.sums[at] = b.sum
		for i := range c.batches {
			c.batches[i].durable = c.batches[i].durable || durable
		}
		c.batches = append(c.batches, b)
		rest = after
	}
}

// changed checks R7 for a voter set that a leader has written at or after from.
func (ck *Checker) changed(who machine.Replica, m *machine.Machine, from int64) {
	all := m.Log().Voters
	if len(all) < 2 || all[len(all)-1].Offset < from {
		return
	}
	last, before := all[len(all)-1], all[len(all)-2]
	n := difference(last.Voters, before.Voters) + difference(before.Voters, last.Voters)
	if n == 0 {
		return // only endpoints changed
	}
	if n > 1 {
		ck.fail(7, "leader %d changes the voters from %v to %v at once", who.ID, before.Voters.IDs(), last.Voters.IDs())
	}
	if _, ok := ck.highs[m.Election().Epoch]; !ok {
		ck.fail(7, "leader %d changes the voters in epoch %d, of which nothing is committed yet", who.ID, m.Election().Epoch)
	}
	if before.Offset >= ck.high && before.Offset >= 0 {
		ck.fail(7, "leader %d changes the voters at offset %d, and the change at %d is not committed (%d)", who.ID, last.Offset, before.Offset, ck.high)
	}
}

func difference(a, b machine.Voters) (n int) {
	for _, v := range a {
		if !b.Has(machine.Replica{ID: v.ID, DirectoryID: v.DirectoryID}) {
			n++
		}
	}
	return n
}

// restarted checks R8 and R4 when a snapshot replaces a log.
func (ck *Checker) restarted(who machine.Replica, c *replicaLog, m *machine.Machine, id machine.CheckpointID) {
	if m.Role() == machine.Leader {
		ck.fail(8, "leader %d replaces its log by checkpoint %s", who.ID, id)
	}
	if id.Offset > ck.high {
		ck.fail(8, "replica %d has a checkpoint of offsets below %d, committed are %d", who.ID, id.Offset, ck.high)
	}
	if id.Offset < c.high {
		ck.fail(4, "replica %d goes back from %d to checkpoint %s", who.ID, c.high, id)
	}
	c.start = id.Offset
	c.batches = nil
	c.counted = id.Offset
}

// Checkpointed records a snapshot that a replica has written.
func (ck *Checker) Checkpointed(who machine.Replica, id machine.CheckpointID) {
	ck.mu.Lock()
	defer ck.mu.Unlock()
	if id.Offset > ck.high {
		ck.fail(8, "replica %d writes a checkpoint of offsets below %d, committed are %d", who.ID, id.Offset, ck.high)
	}
}

// Applied records the hash of a state machine that has applied everything below offset.
func (ck *Checker) Applied(who machine.Replica, offset int64, state uint64) {
	ck.mu.Lock()
	defer ck.mu.Unlock()
	if known, ok := ck.states[offset]; ok && known != state {
		ck.fail(9, "replica %d has another state at offset %d", who.ID, offset)
	}
	ck.states[offset] = state
}
