package replication

import (
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/replica/machine"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// sessionTimeout is broker.session.timeout.ms, shorter than Kafka's: more happens in a seed.
const sessionTimeout = 2 * time.Second

// controller decides about partitions by KRaft's rules. It never fails: elections of controllers are the matter of sim/quorum.
// Its log is what brokers learn, each at its own pace.
type controller struct {
	w       *world
	brokers []member // by id
	parts   []*assigned
	log     []entry
}

// member is a broker, as the controller has it.
type member struct {
	machine.Broker
	life  int
	heard time.Time
}

// assigned is a partition, with what only the controller needs.
type assigned struct {
	machine.Registration
	key              machine.Key
	adding, removing []int32
	elr              []int32 // eligible leader replicas (KIP-966)
	lastLeader       int32   // when the ISR became empty
}

// entry is a record of the metadata log: one broker, or one partition.
type entry struct {
	id     int32 // of the broker, or -1
	broker machine.Broker
	part   int
	reg    machine.Registration
}

func (c *controller) active(id int32) bool {
	b := &c.brokers[id]
	return b.Known && !b.Fenced && !b.Stopping
}

func (c *controller) write(e entry) {
	c.log = append(c.log, e)
	for _, n := range c.w.nodes {
		if !c.w.lag(n) {
			c.w.packet(0, n.id, n.catchUp)
		}
	}
}

func (c *controller) broker(id int32, change func(b *machine.Broker)) {
	b := &c.brokers[id].Broker
	change(b)
	c.write(entry{id: id, broker: *b})
}

// register begins a new life of a broker. It gets its epoch, or -1: the session of its last life is not over yet.
func (c *controller) register(id int32, life int, clean bool) int64 {
	b := &c.brokers[id]
	switch {
	case b.life == life:
		return b.Epoch // the broker did not get the response
	case b.life > life, b.Known && !b.Fenced && !b.Stopping && !c.w.quick:
		return -1
	}
	epoch := int64(len(c.log))
	b.life, b.heard = life, c.w.Now
	c.broker(id, func(b *machine.Broker) { *b = machine.Broker{Epoch: epoch, Known: true, Fenced: true, Rack: rack(id)} })
	c.lost(id, clean)
	c.w.checker.Registered(id)
	return epoch
}

// heartbeat keeps a session. A broker is unfenced when it has read its own registration.
func (c *controller) heartbeat(id int32, epoch int64, read int, stops bool) {
	b := &c.brokers[id]
	if !b.Known || b.Epoch != epoch {
		return
	}
	b.heard = c.w.Now
	switch {
	case stops && !b.Stopping:
		c.broker(id, func(b *machine.Broker) { b.Stopping = true })
		c.lost(id, true)
	case b.Fenced && !stops && int64(read) > epoch:
		c.broker(id, func(b *machine.Broker) { b.Fenced = false })
		for _, p := range c.parts {
			if p.Leader == machine.NoBroker {
				c.change(p, p.ISR, -1)
			}
		}
	}
}

// watch fences brokers that are silent.
func (c *controller) watch() {
	for id := range c.brokers {
		if b := &c.brokers[id]; b.Known && !b.Fenced && c.w.Now.Sub(b.heard) > sessionTimeout {
			c.w.Sometimes("broker fenced")
			c.w.Note("controller: broker %d is silent", id)
			c.broker(int32(id), func(b *machine.Broker) { b.Fenced = true })
			c.lost(int32(id), true)
		}
	}
	c.w.After(100*time.Millisecond, c.watch)
}

// lost takes a broker out of the ISRs and leaderships that it has. One that did not stop cleanly may have lost records.
func (c *controller) lost(id int32, clean bool) {
	unclean := int32(-1)
	if !clean {
		unclean = id
	}
	for _, p := range c.parts {
		if slices.Contains(p.ISR, id) || p.Leader == id || !clean && slices.Contains(p.elr, id) {
			c.change(p, without(p.ISR, id), unclean)
		}
	}
}

func without(ids []int32, gone ...int32) []int32 {
	return slices.DeleteFunc(slices.Clone(ids), func(id int32) bool { return slices.Contains(gone, id) })
}

// change decides what becomes of a partition with a new ISR: reassignment, eligible replicas, election, epochs, in this order.
func (c *controller) change(p *assigned, isr []int32, unclean int32) {
	w, next := c.w, p.Registration
	next.PartitionEpoch++
	old := p.Replicas
	if done := without(isr, p.removing...); len(p.adding)+len(p.removing) > 0 && !slices.ContainsFunc(p.adding, func(id int32) bool { return !slices.Contains(done, id) }) {
		if target := without(p.Replicas, p.removing...); len(done) >= min(w.minISR, len(target)) {
			w.Sometimes("reassignment completed")
			isr, next.Replicas, p.adding, p.removing = done, target, nil, nil
		}
	}
	minimum := min(w.minISR, len(next.Replicas))
	switch {
	case !w.elr && len(isr) == 0:
		isr = p.ISR // who is in sync last stays
	case w.elr && len(isr) >= minimum:
		p.elr = nil
	case w.elr:
		for _, id := range p.ISR {
			if !slices.Contains(p.elr, id) {
				p.elr = append(p.elr, id)
			}
		}
		p.elr = without(p.elr, append(slices.Clone(isr), unclean)...)
		p.elr = slices.DeleteFunc(p.elr, func(id int32) bool { return !slices.Contains(next.Replicas, id) })
	}
	leader := c.elect(p, next.Replicas, isr, unclean)
	switch {
	case leader == machine.NoBroker || slices.Contains(isr, leader):
	case slices.Contains(p.elr, leader):
		w.Sometimes("leader from the eligible replicas")
		isr, p.elr = []int32{leader}, without(p.elr, leader)
	default:
		w.Sometimes("unclean election")
		if isr, p.elr = []int32{leader}, without(p.elr, leader); minimum == 1 {
			p.elr = nil
		}
	}
	switch {
	case leader != machine.NoBroker:
		p.lastLeader = machine.NoBroker
	case len(isr) == 0 && len(p.ISR) > 0:
		p.lastLeader = p.Leader
	}
	if leader == p.Leader && slices.Equal(isr, p.ISR) && slices.Equal(next.Replicas, old) {
		return
	}
	if leader != p.Leader || slices.ContainsFunc(old, func(id int32) bool { return !slices.Contains(next.Replicas, id) }) {
		next.LeaderEpoch++
	}
	if next.Leader, next.ISR = leader, isr; w.deposes && leader != machine.NoBroker && len(isr) > 1 {
		next.ISR = without(isr, leader)
	}
	c.decide(p, p.PartitionEpoch, next)
}

func (c *controller) decide(p *assigned, basis int32, next machine.Registration) {
	p.Registration = next
	i := slices.Index(c.parts, p)
	c.w.Note("controller: partition %d epoch %d: leader %d epoch %d, in sync %v, eligible %v, replicas %v", i, next.PartitionEpoch, next.Leader, next.LeaderEpoch, next.ISR, p.elr, next.Replicas)
	c.w.checker.Decided(p.key, basis, next)
	c.write(entry{id: -1, part: i, reg: next})
}

// elect chooses the leader: the present one if it may stay, else the first replica that is in sync, else an eligible one, else
// the last leader, else, if that is allowed, anybody.
func (c *controller) elect(p *assigned, replicas, isr []int32, unclean int32) int32 {
	valid := func(id int32) bool {
		in := slices.Contains(isr, id) || c.w.elr && len(isr) == 0 && slices.Contains(p.elr, id)
		return in && slices.Contains(replicas, id) && c.active(id)
	}
	if p.Leader != machine.NoBroker && valid(p.Leader) && unclean != p.Leader {
		return p.Leader
	}
	for _, id := range replicas {
		if valid(id) {
			return id
		}
	}
	if c.w.elr && len(isr) == 0 && len(p.elr) == 0 && p.lastLeader != machine.NoBroker && c.active(p.lastLeader) && slices.Contains(replicas, p.lastLeader) {
		return p.lastLeader
	}
	for _, id := range replicas {
		if c.w.unclean && c.active(id) {
			return id
		}
	}
	return machine.NoBroker
}

// alter handles AlterPartition.
func (c *controller) alter(broker int32, epoch int64, part int, a *machine.Alteration) machine.AlterResult {
	p := c.parts[part]
	refuse := func(code errcode.Code) machine.AlterResult {
		c.w.Sometimes("ISR change: " + code.Name())
		return machine.AlterResult{Code: code}
	}
	var isr []int32
	for _, m := range a.ISR {
		isr = append(isr, m.ID)
	}
	switch b := &c.brokers[broker]; {
	case !b.Known || b.Epoch != epoch:
		return refuse(errcode.StaleBrokerEpoch)
	case a.LeaderEpoch > p.LeaderEpoch || a.PartitionEpoch > p.PartitionEpoch:
		return refuse(errcode.NotController)
	case a.LeaderEpoch < p.LeaderEpoch:
		return refuse(errcode.FencedLeaderEpoch)
	case p.Leader != broker:
		return refuse(errcode.InvalidRequest)
	case a.PartitionEpoch < p.PartitionEpoch && !c.w.gullible:
		return refuse(errcode.InvalidUpdateVersion)
	}
	for _, m := range a.ISR {
		if !slices.Contains(p.Replicas, m.ID) {
			return refuse(errcode.InvalidRequest)
		}
		if !c.active(m.ID) || m.BrokerEpoch != machine.AnyEpoch && m.BrokerEpoch != c.brokers[m.ID].Epoch {
			return refuse(errcode.IneligibleReplica)
		}
	}
	c.w.Sometimes("ISR change: applied")
	leaderEpoch := p.LeaderEpoch
	if c.w.gullible && a.PartitionEpoch < p.PartitionEpoch {
		next := p.Registration
		next.ISR, next.PartitionEpoch = isr, next.PartitionEpoch+1
		c.decide(p, a.PartitionEpoch, next)
	} else {
		c.change(p, isr, -1)
	}
	if p.Leader != broker {
		return refuse(errcode.NewLeaderElected)
	}
	if p.LeaderEpoch != leaderEpoch {
		c.w.Sometimes("ISR change: applied in a new leader epoch")
	}
	return machine.AlterResult{LeaderEpoch: p.LeaderEpoch, PartitionEpoch: p.PartitionEpoch, ISR: p.ISR}
}

// reassign moves a partition to other brokers.
func (c *controller) reassign(p *assigned, target []int32) bool {
	if len(p.adding)+len(p.removing) > 0 || len(without(target, p.Replicas...))+len(without(p.Replicas, target...)) == 0 {
		return false
	}
	next := p.Registration
	next.PartitionEpoch++
	p.adding, p.removing = without(target, p.Replicas...), without(p.Replicas, target...)
	next.Replicas = append(slices.Clone(target), p.removing...)
	c.decide(p, p.PartitionEpoch, next)
	c.change(p, p.ISR, -1) // there may be no replica that has to join
	return true
}

// prefer has another replica lead, if it is in sync.
func (c *controller) prefer(p *assigned, id int32) bool {
	if p.Leader == machine.NoBroker || p.Leader == id || id == machine.NoBroker || !c.active(id) || !slices.Contains(p.ISR, id) {
		return false
	}
	next := p.Registration
	next.PartitionEpoch++
	next.LeaderEpoch++
	next.Leader = id
	c.decide(p, p.PartitionEpoch, next)
	return true
}

// rack has two racks.
func rack(id int32) string { return string(rune('a' + id%2)) }
