package controller

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// placer chooses the brokers of new partitions, like Kafka's StripedReplicaPlacer. Each partition starts one rack
// further on, and takes one broker from each rack in turn. Within a rack the brokers rotate, too. The first replica,
// the leader, is on an unfenced broker; fenced ones come last in their rack. After as many partitions as there are
// unfenced brokers, racks and brokers are shuffled, so that the same brokers do not always share partitions.
type placer struct {
	racks   []*rack
	rand    func(int) int
	leaders int // brokers that are not fenced
	all     int
	turn    int // partitions since the last shuffle
	from    int // the rack that the next partition starts with
}

type rack struct {
	name             string
	unfenced, fenced carousel
}

// carousel yields each broker once per turn, and starts one broker further on in the next turn.
type carousel struct {
	brokers            []int32
	given, first, turn int
}

// newPlacer returns a placer for the brokers that may get replicas: those that are not shutting down and have an
// uncordoned log dir.
func (c *Controller) newPlacer(i *image.Image) *placer {
	p := &placer{rand: c.opts.Rand}
	for _, b := range i.Brokers() {
		if c.sessions.leaving(b) || allCordoned(b) {
			continue
		}
		r := p.rack(b.Rack)
		p.all++
		if b.Fenced {
			r.fenced.brokers = append(r.fenced.brokers, b.ID)
		} else {
			p.leaders++
			r.unfenced.brokers = append(r.unfenced.brokers, b.ID)
		}
	}
	slices.SortFunc(p.racks, byName)
	for _, r := range p.racks {
		r.fenced.start(p.rand)
		r.unfenced.start(p.rand)
	}
	if len(p.racks) > 0 {
		p.from = p.rand(len(p.racks))
	}
	return p
}

func byName(a, b *rack) int { return strings.Compare(a.name, b.name) }

func (p *placer) rack(name *string) *rack {
	key := "" // no rack, which is not the rack ""
	if name != nil {
		key = "r" + *name
	}
	for _, r := range p.racks {
		if r.name == key {
			return r
		}
	}
	p.racks = append(p.racks, &rack{name: key})
	return p.racks[len(p.racks)-1]
}

// check returns why this replication factor cannot be reached, or "" if it can.
func (p *placer) check(factor int) string {
	switch {
	case factor <= 0:
		return fmt.Sprintf("Invalid replication factor %d: the replication factor must be positive.", factor)
	case p.leaders == 0:
		return "All brokers are currently fenced, or have all their log directories cordoned."
	case factor > p.all:
		return fmt.Sprintf("The target replication factor of %d cannot be reached because only %d broker(s) are registered "+
			"or some brokers have all their log directories cordoned.", factor, p.all)
	}
	return ""
}

// place returns the brokers of the next partition. check must have passed.
func (p *placer) place(factor int) []int32 {
	if p.turn == p.leaders && p.leaders > 1 {
		p.shuffle()
		p.turn = 0
	}
	p.from %= len(p.racks)
	replicas := make([]int32, 0, factor)
	lead := p.from
	for {
		if id, ok := p.racks[lead].unfenced.next(p.turn); ok {
			replicas = append(replicas, id)
			break
		}
		lead = (lead + 1) % len(p.racks)
	}
	for at := p.from; len(replicas) < factor; at = (at + 1) % len(p.racks) {
		if at == lead { // the leader is this rack's replica of the first round
			lead = -1
			continue
		}
		id, ok := p.racks[at].unfenced.next(p.turn)
		if !ok {
			id, ok = p.racks[at].fenced.next(p.turn)
		}
		if ok {
			replicas = append(replicas, id)
		}
	}
	p.turn++
	p.from++
	return replicas
}

func (p *placer) shuffle() {
	sorted := slices.SortedFunc(slices.Values(p.racks), byName)
	shuffle(p.racks, p.rand)
	for _, r := range sorted {
		shuffle(r.fenced.brokers, p.rand)
		shuffle(r.unfenced.brokers, p.rand)
	}
}

func shuffle[T any](list []T, rand func(int) int) {
	for n := len(list); n > 1; n-- {
		other := rand(n)
		list[n-1], list[other] = list[other], list[n-1]
	}
}

func (c *carousel) start(rand func(int) int) {
	if len(c.brokers) > 0 {
		c.first = rand(len(c.brokers))
	}
}

// next returns the next broker, false when all have had their turn.
func (c *carousel) next(turn int) (int32, bool) {
	if len(c.brokers) == 0 {
		return 0, false
	}
	if c.turn != turn {
		c.turn = turn
		c.given = 0
		c.first = (c.first + 1) % len(c.brokers)
	}
	if c.given == len(c.brokers) {
		return 0, false
	}
	c.given++
	return c.brokers[(c.first+c.given-1)%len(c.brokers)], true
}

// allCordoned reports whether a broker has log dirs and none of them takes new replicas.
func allCordoned(b *image.Broker) bool {
	return len(b.Directories) > 0 && containsAll(b.CordonedDirectories, b.Directories)
}

// directory returns the log dir for a new replica on a broker. If the broker has several, it is DirUnassigned and the
// broker chooses.
func directory(i *image.Image, broker int32) wire.UUID {
	b := i.Broker(broker)
	switch {
	case b == nil:
		return image.DirUnassigned
	case len(b.Directories) == 0 || !i.MetadataVersion().AssignedDirs():
		return image.DirMigrating
	case len(b.Directories) == 1:
		return b.Directories[0]
	}
	return image.DirUnassigned
}

// newPartition returns a new partition on these replicas. The active ones form the ISR, and the first of them leads. It
// returns nil if none is active.
func newPartition(i *image.Image, id int32, replicas []int32) *image.Partition {
	p := &image.Partition{ID: id, Replicas: replicas, Directories: make([]wire.UUID, len(replicas))}
	for n, r := range replicas {
		p.Directories[n] = directory(i, r)
		if b := i.Broker(r); b != nil && b.Active() {
			p.ISR = append(p.ISR, r)
		}
	}
	if len(p.ISR) == 0 {
		return nil
	}
	p.Leader = p.ISR[0]
	return p
}

// checkAssignment checks a manual assignment; factor 0 accepts any number of replicas.
func checkAssignment(i *image.Image, replicas []int32, factor int) apiError {
	if len(replicas) == 0 {
		return refuse(errcode.InvalidReplicaAssignment, "The manual partition assignment includes an empty replica list.")
	}
	sorted := slices.Sorted(slices.Values(replicas))
	for n, id := range sorted {
		b := i.Broker(id)
		if b == nil {
			return refuse(errcode.InvalidReplicaAssignment,
				"The manual partition assignment includes broker %d, but no such broker is registered.", id)
		}
		if allCordoned(b) {
			return refuse(errcode.InvalidReplicaAssignment,
				"The manual partition assignment includes broker %d, but all its log directories are cordoned.", id)
		}
		if n > 0 && sorted[n-1] == id {
			return refuse(errcode.InvalidReplicaAssignment,
				"The manual partition assignment includes the broker %d more than once.", id)
		}
	}
	if factor != 0 && len(replicas) != factor {
		return refuse(errcode.InvalidReplicaAssignment,
			"The manual partition assignment includes a partition with %d replica(s), "+
				"but this is not consistent with previous partitions, which have %d replica(s).",
			len(replicas), factor)
	}
	return apiError{}
}
