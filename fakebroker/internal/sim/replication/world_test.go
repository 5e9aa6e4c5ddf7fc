package replication

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/replica/invariants"
	"github.com/ottla-kafka/ottla/fakebroker/internal/replica/machine"
	"github.com/ottla-kafka/ottla/fakebroker/internal/sim/clockwork"
	"github.com/ottla-kafka/ottla/wire"
)

// world is one run: brokers, their controller, who writes and who reads.
type world struct {
	*clockwork.Clock
	net *clockwork.Network

	// Streams of chance, one for each purpose, so that a new draw of one does not shift the others.
	disk, work, fault *rand.Rand

	menu   menu
	faulty bool
	calm   bool // a script runs
	nodes  []*node
	ctl    *controller

	minISR  int
	elr     bool // eligible.leader.replicas.version=1
	unclean bool // unclean.leader.election.enable
	quick   bool // a broker may register while the session of its last life is not over

	checker *invariants.Checker
	// Planted bugs of the environment:
	deposes   bool // the controller takes a leader out of the ISR and leaves it the leader
	gullible  bool // it applies a change that is based on an old state
	hasty     bool // brokers lead before they know their own registration
	forgetful bool // a log loses what was synced
	open      bool // consumers read up to the log end

	deleted map[int]int64 // by partition: DeleteRecords has confirmed this log start

	serial       int
	acknowledged int
}

func newWorld(c *clockwork.Clock) *world {
	w := &world{Clock: c, net: clockwork.NewNetwork(c, 500*time.Microsecond, 5*time.Millisecond),
		disk: c.Stream("disk"), work: c.Stream("work"), fault: c.Stream("fault"), deleted: map[int]int64{}}
	w.checker = invariants.New(func(p invariants.Invariant, text string) { c.Violated(p.String(), text) })
	return w
}

func (w *world) run(d time.Duration) { w.Run(d, func() {}) }

// until lets time pass until something is so.
func (w *world) until(limit time.Duration, what string, ok func() bool) {
	for end := w.Now.Add(limit); !ok(); {
		if !w.Now.Before(end) {
			w.Fail("not within %s: %s\n%s", limit, what, w.describe())
		}
		w.run(20 * time.Millisecond)
	}
}

func (w *world) describe() (text string) {
	for i, p := range w.ctl.parts {
		text += fmt.Sprintf("partition %d: leader %d epoch %d, in sync %v of %v, partition epoch %d\n", i, p.Leader, p.LeaderEpoch, p.ISR, p.Replicas, p.PartitionEpoch)
		for _, n := range w.nodes {
			r := n.replicas[i]
			if !slices.Contains(p.Replicas, n.id) {
				continue
			}
			role := "down"
			if r.m != nil {
				role = fmt.Sprintf("%s of epoch %d", r.m.Role(), r.m.Registration().LeaderEpoch)
			}
			text += fmt.Sprintf("  broker %d: %s, log %d-%d, high watermark %d\n", n.id, role, r.log.start, r.log.end, r.log.high)
		}
	}
	return text
}

// begin makes brokers, with ids from 1 on, and partitions, of two topics. The first broker is the first replica of the first
// partition.
func (w *world) begin(brokers, parts, replicas int) {
	w.ctl = &controller{w: w, brokers: make([]member, brokers+1)}
	for id := int32(1); id <= int32(brokers); id++ {
		n := &node{w: w, id: id, rate: 1}
		for i := range parts {
			n.replicas = append(n.replicas, &replica{n: n, part: i, key: key(i), log: &memlog{}})
		}
		w.nodes = append(w.nodes, n)
	}
	for _, n := range w.nodes {
		n.start()
	}
	w.After(100*time.Millisecond, w.ctl.watch)
	w.until(5*time.Second, "all brokers are unfenced", func() bool {
		return !slices.ContainsFunc(w.nodes, func(n *node) bool { return !w.ctl.active(n.id) })
	})
	for i := range parts {
		p := &assigned{key: key(i), lastLeader: machine.NoBroker}
		p.PartitionEpoch = -1
		var all []int32
		for j := range replicas {
			all = append(all, int32((i+j)%brokers+1))
		}
		w.ctl.parts = append(w.ctl.parts, p)
		w.ctl.decide(p, -1, machine.Registration{Leader: all[0], Replicas: all, ISR: all})
	}
}

func key(part int) machine.Key {
	return machine.Key{Topic: wire.UUID{15: byte(part/2 + 1)}, Index: int32(part % 2)}
}

func topicName(k machine.Key) string { return fmt.Sprintf("topic-%d", k.Topic[15]) }

func (w *world) node(id int32) *node { return w.nodes[id-1] }

// traffic writes and reads now and then, anywhere.
func (w *world) traffic(pause time.Duration) {
	w.After(clockwork.Between(w.work, 0, 2*pause), func() {
		if w.faulty || w.calm {
			i := w.work.IntN(len(w.ctl.parts))
			w.produce(i)
			w.consume(i)
			w.traffic(pause)
		}
	})
}

// produce sends a batch to a broker that takes itself for the leader.
func (w *world) produce(part int) bool {
	var leaders []*replica
	for _, n := range w.nodes {
		if r := n.replicas[part]; !n.busy() && r.m != nil && r.m.Role() == machine.Leader {
			leaders = append(leaders, r)
		}
	}
	return len(leaders) > 0 && leaders[w.work.IntN(len(leaders))].produce(1+w.work.IntN(3))
}

// consume reads what any replica shows.
func (w *world) consume(part int) {
	n := w.nodes[w.work.IntN(len(w.nodes))]
	if r := n.replicas[part]; !n.busy() && r.m != nil && r.m.MayRead(-1, false) == 0 {
		end := r.log.high
		if w.open {
			end = r.log.end
		}
		if end == r.log.start {
			return // nothing to read
		}
		if r.m.Role() == machine.Follower {
			w.Sometimes("read from a follower")
		}
		w.Sometimes("read")
		w.checker.Read(r.key, n.id, end)
	}
}

// settled: every replica is in sync, and all logs are the same.
func (w *world) settled() bool {
	for i, p := range w.ctl.parts {
		if p.Leader == machine.NoBroker || len(p.ISR) != len(p.Replicas) || len(p.adding)+len(p.removing) > 0 {
			return false
		}
		l := w.node(p.Leader).replicas[i]
		for _, id := range p.Replicas {
			r := w.node(id).replicas[i]
			if r.m == nil || r.m.Registration().PartitionEpoch != p.PartitionEpoch || r.log.end != l.log.end || r.log.high != l.log.end || r.log.start < l.log.start {
				return false
			}
		}
	}
	return true
}

// same compares logs byte for byte, when all are settled.
func (w *world) same() {
	for i, p := range w.ctl.parts {
		l := w.node(p.Leader).replicas[i]
		for _, id := range p.Replicas {
			r := w.node(id).replicas[i]
			r.checkDeletionEnded()
			// A former leader may have deleted records without ever confirming it.
			start := max(l.log.start, r.log.start)
			if !slices.EqualFunc(l.log.from(start), r.log.from(start), func(a, b stored) bool { return string(a.bytes) == string(b.bytes) }) {
				w.Fail("partition %d: brokers %d and %d have different records\n%s", i, l.n.id, id, w.describe())
			}
		}
	}
}
