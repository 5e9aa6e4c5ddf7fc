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

// replication joins this broker's replicas with those of other brokers. Package replica decides and copies.
//
//	ApplyImage ──release──► fetchers let go ──Become──► roles ──follow──► fetchers of the new leaders
//	leader ◄── Fetch ── a fetcher for each broker ──► logs ──► Broker.changed
//	in-sync replicas ──► Alterations ──► active controller ──► ApplyImage
//
// Only the goroutine that applies images touches fetchers and moving.
type replication struct {
	m           *Manager
	options     replica.Options
	alterations *replica.Alterations
	epoch       atomic.Int64 // of this broker's registration, machine.AnyEpoch before
	rackAware   bool         // consumers are sent to replicas in their rack (KIP-392)
	sent        *throttle    // to followers
	fetchers    map[int32]*replica.Fetcher
	moving      map[int32][]*replica.Partition // to be copied from a broker as soon as all roles are taken
	signals     sync.Map                       // *call by broker id
}

func newReplication(m *Manager) *replication {
	r := &replication{m: m, fetchers: make(map[int32]*replica.Fetcher), moving: make(map[int32][]*replica.Partition)}
	r.epoch.Store(machine.AnyEpoch)
	c := m.meta.Config()
	r.options = replica.Options{Logger: m.log, Changed: m.Changed, Observer: m.opts.ReplicaObserver, Machine: machine.Options{
		ID: m.meta.NodeID, BrokerEpoch: r.epoch.Load, Broker: r.broker,
		LagTimeMax:   m.meta.Millis("replica.lag.time.max.ms"),
		FetchWaitMax: m.meta.Millis("replica.fetch.wait.max.ms"), FetchMinBytes: int32(c.Int("replica.fetch.min.bytes")),
		FetchMaxBytes: int32(c.Int("replica.fetch.max.bytes")), FetchResponseMaxBytes: int32(c.Int("replica.fetch.response.max.bytes")),
		FetchBackoff: m.meta.Millis("replica.fetch.backoff.ms"), FirstBackoff: machine.FirstBackoff, FetchTimeout: m.meta.Millis("replica.socket.timeout.ms"),
	}}
	r.sent = newThrottle(m, leading)
	fetched := newThrottle(m, following)
	r.options.Machine.Throttled = func(k machine.Key) bool { return fetched.holds(m.table.identified(k.Topic), k.Index) }
	r.options.Copied = func(k machine.Key, bytes int) { fetched.count(m.table.identified(k.Topic), k.Index, bytes) }
	switch selector := c.String("replica.selector.class"); selector {
	case "":
	case "org.apache.kafka.common.replica.RackAwareReplicaSelector":
		r.rackAware = true
	default:
		m.log.Warn("replica.selector.class is ignored: only Apache Kafka's RackAwareReplicaSelector exists here", "class", selector)
	}
	r.alterations = replica.NewAlterations(&r.options.Machine, func(req message.Request, done func(message.Response, error)) { m.member.Controller.Submit(req, done) })
	r.options.Alter = r.alterations.Propose
	return r
}

// broker is what the newest metadata says about a broker.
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

// send takes a fetcher's request to a leader.
func (r *replication) send(to int32, req message.Request, timeout time.Duration, done func(message.Response, error)) {
	node, ok := r.m.opts.Brokers.Address(r.m.member.Metadata.Image(), to)
	if !ok {
		go done(nil, fmt.Errorf("%w: broker %d is not alive", errcode.BrokerNotAvailable, to)) // ends with done
		return
	}
	r.m.opts.Leaders.Send(node, req, timeout, done)
}

// release has fetchers let go of partitions that they must not copy any more, before any of them gets another role.
func (r *replication) release(changes []image.TopicChange, now time.Time) {
	if len(r.fetchers) == 0 {
		return
	}
	gone := make(map[int32][]*replica.Partition)
	for _, c := range changes {
		t := r.m.table.named(c.Name())
		if t == nil {
			continue
		}
		for i, p := range t.partitions {
			if p == nil || p.source == image.NoLeader {
				continue
			}
			if want := c.New.Partition(int32(i)); want == nil || t.ID != c.New.ID || want.Leader != p.source || !want.HasReplica(r.m.meta.NodeID) {
				gone[p.source] = append(gone[p.source], p.Replica)
				p.source = image.NoLeader
			}
		}
	}
	for _, leader := range slices.Sorted(maps.Keys(gone)) {
		r.fetchers[leader].Leave(now, gone[leader]...)
	}
}

// releaseFailed has fetchers let go of partitions whose log dir has failed.
func (r *replication) releaseFailed() {
	now := time.Now()
	for _, name := range r.m.table.names() {
		for _, p := range r.m.table.named(name).all() {
			if p != nil && p.source != image.NoLeader && p.offline.Load() {
				r.fetchers[p.source].Leave(now, p.Replica)
				p.source = image.NoLeader
			}
		}
	}
}

// become gives a replica the role that the metadata wants.
func (r *replication) become(p *Partition, want *image.Partition, now time.Time) {
	err := p.Replica.Become(now, machine.Registration{Leader: want.Leader, LeaderEpoch: want.LeaderEpoch, PartitionEpoch: want.PartitionEpoch,
		Replicas: want.Replicas, ISR: want.ISR})
	if err != nil {
		r.m.log.Error("partition is offline: its leader epoch was not noted", "topic", p.Topic.Name, "partition", p.Index, "epoch", want.LeaderEpoch, "err", err)
		return
	}
	if want.Leader != r.m.meta.NodeID && want.Leader != image.NoLeader && !p.offline.Load() {
		p.source = want.Leader
		r.moving[want.Leader] = append(r.moving[want.Leader], p.Replica)
	}
}

// follow has partitions copied from their new leaders, or in new leader epochs.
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

// watch has replicas leave the ISR that lag behind this broker. It runs from Open to Close.
func (r *replication) watch() {
	every := time.NewTicker(max(r.options.Machine.LagTimeMax/2, time.Millisecond))
	defer every.Stop()
	for {
		select {
		case now := <-every.C:
			for _, name := range r.m.table.names() {
				for _, p := range r.m.table.named(name).all() {
					if p != nil && p.Replica != nil {
						p.Replica.Tick(now)
					}
				}
			}
		case <-r.m.tasks.Stopping():
			return
		}
	}
}

// close ends copying. When it returns, nothing is written to a log as a follower any more. Images are not applied any more.
func (r *replication) close() {
	r.alterations.Close()
	for _, leader := range slices.Sorted(maps.Keys(r.fetchers)) {
		r.fetchers[leader].Close()
	}
}

// RackAware reports whether consumers are sent to a replica in their own rack (KIP-392).
func (m *Manager) RackAware() bool { return m.replication.rackAware }
