package replicas

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/replica"
	"github.com/ottla-kafka/ottla/fakebroker/internal/replica/machine"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// replication connects this broker's replicas with those on other brokers. Package replica decides and copies.
//
//	Apply ──► release old fetchers ──► Become leader or follower ──► follow the new leaders
//	leader ◄── Fetch ── one fetcher for each broker ──► logs ──► Manager.Changed
//	ISR changes ──► Alterations ──► active controller ──► Apply
//
// Only the goroutine that applies images uses fetchers and moving.
type replication struct {
	m           *Manager
	options     replica.Options
	alterations *replica.Alterations
	epoch       atomic.Int64 // the broker epoch; machine.AnyEpoch until it is registered
	rackAware   bool         // consumers are sent to replicas in their rack (KIP-392)
	sent        *throttle    // limits what is sent to followers
	fetchers    map[int32]*replica.Fetcher
	moving      map[int32][]*replica.Partition // by leader: replicas that start fetching once all roles are set

	signalsMu sync.Mutex
	signals   map[int32]*Signal // by broker id
}

func newReplication(m *Manager) *replication {
	r := &replication{m: m, fetchers: make(map[int32]*replica.Fetcher), moving: make(map[int32][]*replica.Partition)}
	r.signals = make(map[int32]*Signal)
	r.epoch.Store(machine.AnyEpoch)
	c := m.meta.Config()
	r.options = replica.Options{Logger: m.log, Changed: m.Changed, Observer: m.opts.ReplicaObserver,
		Machine: machine.Options{
			ID: m.meta.NodeID, BrokerEpoch: r.epoch.Load, Broker: r.broker,
			LagTimeMax:   m.meta.Millis("replica.lag.time.max.ms"),
			FetchWaitMax: m.meta.Millis("replica.fetch.wait.max.ms"), FetchMinBytes: int32(c.Int("replica.fetch.min.bytes")),
			FetchMaxBytes: int32(c.Int("replica.fetch.max.bytes")), FetchResponseMaxBytes: int32(c.Int("replica.fetch.response.max.bytes")),
			FetchBackoff: m.meta.Millis("replica.fetch.backoff.ms"), FirstBackoff: machine.FirstBackoff,
			FetchTimeout: m.meta.Millis("replica.socket.timeout.ms"),
		}}
	r.sent = newThrottle(m, leading)
	fetched := newThrottle(m, following)
	r.options.Machine.Throttled = func(k machine.Key) bool {
		return fetched.holds(m.TopicByID(k.Topic), k.Index)
	}
	r.options.Copied = func(k machine.Key, bytes int) { fetched.count(m.TopicByID(k.Topic), k.Index, bytes) }
	switch selector := c.String("replica.selector.class"); selector {
	case "":
	case "org.apache.kafka.common.replica.RackAwareReplicaSelector":
		r.rackAware = true
	default:
		m.log.Warn("replica.selector.class is ignored: only Apache Kafka's RackAwareReplicaSelector exists here",
			"class", selector)
	}
	r.alterations = replica.NewAlterations(&r.options.Machine, func(req message.Request, done func(message.Response, error)) {
		m.member.Controller.Submit(req, done)
	})
	r.options.Alter = r.alterations.Propose
	return r
}

// broker returns the state of a broker in the newest metadata.
func (r *replication) broker(id int32) (out machine.Broker) {
	known := r.m.member.Metadata.Image().Broker(id)
	if known == nil {
		return out
	}
	out = machine.Broker{Epoch: known.Epoch, Known: true, Fenced: known.Fenced, Stopping: known.InControlledShutdown}
	if known.Rack != nil {
		out.Rack = *known.Rack
	}
	return out
}

// send sends a fetcher's request to a leader.
func (r *replication) send(to int32, req message.Request, timeout time.Duration, done func(message.Response, error)) {
	node, ok := r.m.opts.Brokers.Address(r.m.member.Metadata.Image(), to)
	if !ok {
		go done(nil, fmt.Errorf("%w: broker %d is not alive", errcode.BrokerNotAvailable, to)) // ends when done returns
		return
	}
	r.m.opts.Leaders.Send(node, req, timeout, done)
}

// release removes partitions from fetchers that must no longer copy them. It runs before any replica changes its role.
func (r *replication) release(changes []image.TopicChange, now time.Time) {
	if len(r.fetchers) == 0 {
		return
	}
	gone := make(map[int32][]*replica.Partition)
	for _, c := range changes {
		t := r.m.Topic(c.Name())
		for i, p := range t.all() {
			if p == nil || p.source == image.NoLeader {
				continue
			}
			want := c.New.Partition(int32(i))
			deleted := want == nil || t.ID != c.New.ID
			if deleted || want.Leader != p.source || !want.HasReplica(r.m.meta.NodeID) {
				gone[p.source] = append(gone[p.source], p.Replica)
				p.source = image.NoLeader
			}
		}
	}
	for _, leader := range slices.Sorted(maps.Keys(gone)) {
		r.fetchers[leader].Leave(now, gone[leader]...)
	}
}

// releaseFailed removes the partitions of failed log dirs from their fetchers.
func (r *replication) releaseFailed() {
	now := time.Now()
	for _, p := range r.m.hostedPartitions() {
		if p.source != image.NoLeader && p.offline.Load() {
			r.fetchers[p.source].Leave(now, p.Replica)
			p.source = image.NoLeader
		}
	}
}

// become makes a replica leader or follower, as the metadata says.
func (r *replication) become(p *Partition, want *image.Partition, now time.Time) {
	err := p.Replica.Become(now, machine.Registration{Leader: want.Leader, LeaderEpoch: want.LeaderEpoch, PartitionEpoch: want.PartitionEpoch,
		Replicas: want.Replicas, ISR: want.ISR})
	if err != nil {
		r.m.log.Error("partition is offline: its leader epoch was not noted", "topic", p.Topic.Name, "partition",
			p.Index, "epoch", want.LeaderEpoch, "err", err)
		return
	}
	if want.Leader != r.m.meta.NodeID && want.Leader != image.NoLeader && !p.offline.Load() {
		p.source = want.Leader
		r.moving[want.Leader] = append(r.moving[want.Leader], p.Replica)
	}
}

// follow starts fetching the partitions that have a new leader or leader epoch.
func (r *replication) follow(now time.Time) {
	for _, leader := range slices.Sorted(maps.Keys(r.moving)) {
		f := r.fetchers[leader]
		if f == nil {
			f = replica.NewFetcher(&r.options, leader, r.send)
			r.fetchers[leader] = f
		}
		f.Follow(now, r.moving[leader]...)
	}
	clear(r.moving)
}

// watch periodically removes lagging followers from the ISR of the partitions that this broker leads, until the tasks
// stop.
func (r *replication) watch() {
	every := time.NewTicker(max(r.options.Machine.LagTimeMax/2, time.Millisecond))
	defer every.Stop()
	for {
		select {
		case now := <-every.C:
			for _, p := range r.m.hostedPartitions() {
				p.Replica.Tick(now)
			}
		case <-r.m.tasks.Stopping():
			return
		}
	}
}

// close stops the fetchers. When it returns, no follower writes to a log any more. No image may be applied after it.
func (r *replication) close() {
	r.alterations.Close()
	for _, leader := range slices.Sorted(maps.Keys(r.fetchers)) {
		r.fetchers[leader].Close()
	}
}

// RackAware reports whether consumers are sent to a replica in their own rack (KIP-392).
func (m *Manager) RackAware() bool { return m.replication.rackAware }
