package replication

import (
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/mutants"
	"github.com/ottla-kafka/ottla/fakebroker/internal/replica/machine"
	"github.com/ottla-kafka/ottla/fakebroker/internal/sim/clockwork"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/record"
)

// node is the process of a broker: the driver of its partitions and fetchers.
type node struct {
	w        *world
	id       int32
	replicas []*replica // of all partitions, also those that are not here
	rate     float64    // of its clock
	offset   time.Duration

	up      bool
	life    int
	clean   bool // it stopped in order
	dirty   bool // it lost records, and is not back in sync everywhere
	stops   bool
	paused  bool
	backlog []func()

	o         machine.Options
	epoch     int64     // of its registration, -1 before
	deafUntil time.Time // it hears of no new metadata
	seen      int       // records of the metadata log that it has read
	ready     bool      // it has read its own registration
	brokers   []machine.Broker
	copiers   []*copier // by leader
	sessions  map[int32]*fetchSession
	waits     []*fetchWait
}

// replica is one partition of a node. Without a machine it does nothing.
type replica struct {
	n        *node
	part     int
	key      machine.Key
	log      *memlog
	m        *machine.Partition
	reg      *machine.Registration // a change that is not published yet
	altering uint64
	acks     []ack
	deleting int64 // DeleteRecords waits for this low watermark; 0 for none
}

type ack struct {
	epoch int32
	end   int64
}

// clock is the node's own: it may be wrong, and slow or fast.
func (n *node) clock() time.Time {
	return clockwork.Epoch.Add(n.offset + time.Duration(float64(n.w.Now.Sub(clockwork.Epoch))*n.rate))
}

func (n *node) busy() bool { return !n.up || n.paused }

// do has something happen to the process, later if it stands still.
func (n *node) do(f func()) {
	switch {
	case !n.up:
	case n.paused:
		n.backlog = append(n.backlog, f)
	default:
		f()
	}
}

// schedule does something to this life of the process.
func (n *node) schedule(d time.Duration, f func()) {
	life := n.life
	n.w.After(d, func() {
		if n.up && n.life == life {
			f()
		}
	})
}

// every does something again and again.
func (n *node) every(d time.Duration, f func()) {
	n.schedule(d, func() {
		n.do(f)
		n.every(d, f)
	})
}

func (n *node) start() {
	w := n.w
	n.up, n.epoch, n.seen, n.ready, n.stops = true, machine.AnyEpoch, 0, false, false
	n.life++
	n.brokers, n.copiers, n.sessions, n.waits = make([]machine.Broker, len(w.ctl.brokers)), nil, map[int32]*fetchSession{}, nil
	o := machine.DefaultOptions()
	o.ID = n.id
	o.BrokerEpoch = func() int64 { return n.epoch }
	o.Broker = func(id int32) machine.Broker { return n.brokers[id] }
	o.Throttled = func(machine.Key) bool { return w.faulty && w.menu.throttle && clockwork.Chance(w.disk, 3) }
	o.LagTimeMax, o.FetchBackoff, o.FirstBackoff, o.FetchTimeout = w.menu.lagMax, 200*time.Millisecond, 200*time.Millisecond, 2*time.Second
	o.FetchMaxBytes, o.FetchResponseMaxBytes = 300, 500
	n.o = o
	for _, r := range n.replicas {
		r.m, r.reg, r.altering, r.acks, r.deleting = nil, nil, 0, nil, 0
	}
	w.Note("%d starts", n.id)
	n.register(n.clean)
	n.clean = false
	n.every(300*time.Millisecond, n.heartbeat)
	n.every(min(500*time.Millisecond, o.LagTimeMax/2), n.tick)
}

// register retries the registration until the broker has an epoch.
func (n *node) register(clean bool) {
	life := n.life
	n.w.packet(n.id, 0, func() {
		epoch := n.w.ctl.register(n.id, life, clean)
		n.w.packet(0, n.id, func() {
			if n.life == life && epoch >= 0 {
				n.epoch = epoch
				n.catchUp()
			}
		})
	})
	n.schedule(300*time.Millisecond, func() {
		if n.epoch < 0 {
			n.do(func() { n.register(clean) })
		}
	})
}

func (n *node) heartbeat() {
	if n.epoch < 0 {
		return
	}
	epoch, seen, stops := n.epoch, n.seen, n.stops
	n.w.packet(n.id, 0, func() {
		n.w.ctl.heartbeat(n.id, epoch, seen, stops)
		if !n.w.lag(n) {
			n.w.packet(0, n.id, n.catchUp)
		}
	})
}

// tick is what a broker does from time to time.
func (n *node) tick() {
	for _, r := range n.replicas {
		if r.m != nil {
			r.carryOut(r.m.Tick(n.clock()))
		}
		if clockwork.Chance(n.w.disk, 6) {
			r.log.flush()
			n.w.checker.Synced(r.key, n.id, r.log.synced)
		}
	}
}

// catchUp reads the metadata log, and publishes what is new: of several changes of a partition only the last.
func (n *node) catchUp() {
	unseen := n.w.ctl.log[n.seen:]
	n.seen += len(unseen)
	for _, e := range unseen {
		if e.id >= 0 {
			n.brokers[e.id] = e.broker
		} else {
			reg := e.reg
			n.replicas[e.part].reg = &reg
		}
	}
	// Before its own registration a broker could lead in an epoch that it has led in its last life.
	if n.ready = n.ready || n.epoch >= 0 && int64(n.seen) > n.epoch; !n.ready && !n.w.hasty {
		return
	}
	for _, r := range n.replicas {
		if r.reg != nil {
			reg := *r.reg
			r.reg = nil
			r.publish(reg)
		}
	}
}

// publish has a replica become what the controller has decided.
func (r *replica) publish(reg machine.Registration) {
	n := r.n
	if !slices.Contains(reg.Replicas, n.id) {
		if r.m != nil {
			n.w.Sometimes("replica removed")
			r.carryOut(r.m.Offline())
		}
		n.copyFrom(machine.NoBroker, r, 0)
		r.m, r.log = nil, &memlog{}
		n.w.checker.Truncated(r.key, n.id, 0)
		return
	}
	if r.m == nil {
		r.m = machine.NewPartition(&n.o, r.log, n.w.minISR)
	}
	if reg.PartitionEpoch < r.m.Registration().PartitionEpoch {
		return
	}
	if reg.Leader == n.id {
		n.copyFrom(machine.NoBroker, r, 0)
	}
	if was := r.m.Registration().LeaderEpoch; was >= 0 && reg.LeaderEpoch > was+1 {
		n.w.Sometimes("a leader epoch was missed")
	}
	r.carryOut(r.m.Become(n.clock(), reg))
	if reg.Leader != n.id {
		n.copyFrom(reg.Leader, r, reg.LeaderEpoch)
	}
}

// carryOut does what a partition wants, in the order of Effects.
func (r *replica) carryOut(e machine.Effects) {
	n, w := r.n, r.n.w
	if e.Note != "" {
		w.Note("%d: partition %d %s", n.id, r.part, e.Note)
	}
	if e.EpochBegan {
		r.log.assign(r.m.Registration().LeaderEpoch, r.log.end)
		w.checker.Leads(r.key, n.id, n.life, r.m.Registration().LeaderEpoch, r.log.high)
		r.checkDeleted()
	}
	if e.Watermark != 0 {
		high := min(e.Watermark, r.log.end)
		if high > r.log.high || mutants.Enabled("replica: lowers the watermark") {
			w.Mix([]byte{byte(high)})
			r.log.high = high
			w.checker.Moved(r.key, n.id, r.m, high, w.minISR)
		}
	}
	if e.Watermark != 0 || e.Recheck {
		r.completeProduces()
		r.completeDeletion()
		n.completeFetches()
	}
	if e.Alter != nil {
		r.alter(e.Alter)
	}
}

// alter retries a proposal until it gets a result or is replaced.
func (r *replica) alter(a *machine.Alteration) {
	n, w := r.n, r.n.w
	if r.altering == a.ID && a.ID != 0 {
		n.schedule(50*time.Millisecond, func() { n.do(func() { r.send(a) }) })
		return
	}
	r.altering = a.ID
	w.Sometimes("ISR change: proposed")
	r.send(a)
}

func (r *replica) send(a *machine.Alteration) {
	n, w, epoch, life := r.n, r.n.w, r.n.epoch, r.n.life
	if r.altering != a.ID || r.m == nil {
		return
	}
	w.packet(n.id, 0, func() {
		result := w.ctl.alter(n.id, epoch, r.part, a)
		w.packet(0, n.id, func() {
			if n.life == life && r.m != nil && r.altering == a.ID {
				r.altering = 0
				r.carryOut(r.m.Altered(n.clock(), a.ID, result))
			}
		})
	})
	n.schedule(time.Second, func() { n.do(func() { r.send(a) }) })
}

// produce appends a batch that wants acks=all.
func (r *replica) produce(records int) bool {
	n, w := r.n, r.n.w
	if code := r.m.MayWrite(true); code != errcode.None {
		w.Sometimes("write: " + code.Name())
		return false
	}
	epoch := r.m.Registration().LeaderEpoch
	batch := w.batchOf(records, r.log.end, epoch)
	w.checker.Appended(r.key, n.id, batch)
	r.log.append(batch)
	w.Sometimes("append")
	r.acks = append(r.acks, ack{epoch, r.log.end})
	w.Note("%d: partition %d has %d offsets", n.id, r.part, r.log.end)
	e := r.m.Appended(n.clock(), r.log.end)
	e.Recheck = true // followers wait for records
	r.carryOut(e)
	return true
}

// completeProduces responds to the delayed produces whose wait is over.
func (r *replica) completeProduces() {
	w := r.n.w
	r.acks = slices.DeleteFunc(r.acks, func(a ack) bool {
		done, code := r.m.Acknowledged(a.epoch, a.end)
		if done {
			w.Sometimes("acks=all: " + code.Name())
		}
		if done && code == errcode.None {
			w.acknowledged++
			w.checker.Acknowledged(r.key, r.n.id, a.end)
		}
		return done
	})
}

// copier is the driver of a Fetcher.
type copier struct {
	n      *node
	leader int32
	f      *machine.Fetcher
	alarm  time.Time
}

// copyFrom fetches a partition from this leader, and from no other.
func (n *node) copyFrom(leader int32, r *replica, epoch int32) {
	for _, c := range n.copiers {
		if c.leader != leader {
			c.carryOut(c.f.Remove(n.clock(), r.key))
		}
	}
	if leader == machine.NoBroker {
		return
	}
	i := slices.IndexFunc(n.copiers, func(c *copier) bool { return c.leader == leader })
	if i < 0 {
		i = len(n.copiers)
		n.copiers = append(n.copiers, &copier{n: n, leader: leader, f: machine.NewFetcher(&n.o, leader)})
	}
	c := n.copiers[i]
	c.carryOut(c.f.Add(n.clock(), machine.Copy{Key: r.key, TopicName: topicName(r.key), LeaderEpoch: epoch, Log: r.log}))
}

// carryOut does what a fetcher wants, in the order of FetcherEffects.
func (c *copier) carryOut(e machine.FetcherEffects) {
	n, w := c.n, c.n.w
	for _, note := range e.Notes {
		w.Note("%d: %s", n.id, note)
		for _, place := range []string{"truncating", "does not have offset", "cannot take"} {
			if strings.Contains(note, place) {
				w.Sometimes("fetcher: " + place)
			}
		}
	}
	if len(e.Writes) > 0 {
		write := func() {
			for i := range e.Writes {
				n.write(&e.Writes[i], c.leader)
			}
			c.carryOut(c.f.Written(n.clock(), e.Writes))
		}
		if w.faulty && w.menu.slowDisk && clockwork.Chance(w.disk, 8) {
			w.Sometimes("slow disk")
			n.schedule(clockwork.Between(w.disk, 0, 3*time.Second), func() { n.do(write) })
		} else {
			write()
		}
	}
	if e.Call != nil {
		n.call(e.Call.To, e.Call.Request, e.Call.Timeout, func(resp message.Response) {
			if resp == nil {
				c.carryOut(c.f.Failed(n.clock(), e.Call.ID))
			} else {
				c.carryOut(c.f.Responded(n.clock(), e.Call.ID, resp))
			}
		})
	}
	c.arm()
}

// arm sets the alarm for the fetcher's deadline.
func (c *copier) arm() {
	n, at := c.n, c.f.Deadline()
	if at.IsZero() || at.Equal(c.alarm) {
		return
	}
	c.alarm = at
	n.schedule(time.Duration(float64(at.Sub(n.clock()))/n.rate)+time.Microsecond, func() {
		n.do(func() {
			if c.alarm.Equal(at) {
				c.alarm = time.Time{}
				c.carryOut(c.f.Woke(n.clock()))
			}
		})
	})
}

// write changes a log for a fetcher, if the partition still follows in that epoch.
func (n *node) write(q *machine.Write, leader int32) {
	w := n.w
	i := slices.IndexFunc(n.replicas, func(r *replica) bool { return r.key == q.Key })
	r := n.replicas[i]
	if r.m == nil || r.m.Role() != machine.Follower || r.m.Registration().LeaderEpoch != q.LeaderEpoch {
		w.Sometimes("a write came too late")
		return
	}
	switch q.Truncation {
	case machine.TruncateTo:
		if q.Offset < r.log.high {
			w.Sometimes("truncated below the own high watermark")
		}
		if r.log.truncate(q.Offset); r.log.end > r.log.start {
			w.checker.Truncated(r.key, n.id, q.Offset)
		} else {
			w.checker.StartedOver(r.key, n.id, leader, q.Offset)
		}
	case machine.TruncateAll:
		w.Sometimes("log started over")
		r.log.restartAt(q.Offset)
		w.checker.StartedOver(r.key, n.id, leader, q.Offset)
	}
	// Records that the leader has deleted may have differed here, but no consumer can read them any more.
	forget := func() { w.checker.StartedOver(r.key, n.id, leader, r.log.end) }
	if max(q.LogStart, r.log.start) >= r.log.end && q.Truncation == machine.NoTruncation {
		forget()
	}
	for rest := q.Records; len(rest) > 0; {
		one, after, err := record.Next(rest)
		if err != nil {
			w.Fail("broker %d gets half a batch: %v", n.id, err)
		}
		if h, _ := record.ParseHeader(one); h.BaseOffset < r.log.end {
			q.Err = errors.New("the log ends behind that")
			return
		}
		w.checker.Appended(r.key, n.id, one)
		r.log.append(one)
		rest = after
	}
	if q.LogStart >= 0 {
		if r.log.raiseStart(q.LogStart); r.log.start == r.log.end {
			forget()
		}
	}
	if q.Watermark >= 0 {
		r.carryOut(r.m.Replicated(q.LeaderEpoch, q.Watermark))
	}
}
