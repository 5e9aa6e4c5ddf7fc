package fetch

import (
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/client/seam/offsets"
	"github.com/ottla-kafka/ottla/consumer/internal/machine"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// view adapts the client's metadata to machine.View.
type view struct{ t *client.Topology }

func (v view) Topic(name string) (wire.UUID, errcode.Code, bool) {
	t := v.t.Topic(name)
	if t == nil {
		return wire.UUID{}, errcode.None, false
	}
	return t.ID, t.Err, true
}

func (v view) Leader(tp machine.TopicPartition) machine.Leader {
	p := v.t.Topic(tp.Topic).Partition(tp.Partition)
	if v.t.Topic(tp.Topic) == nil { // no broker has said anything about it
		return machine.Leader{Broker: -1, Epoch: -1}
	}
	if p == nil {
		return machine.Leader{Broker: -1, Epoch: -1, Code: errcode.UnknownTopicOrPartition}
	}
	return machine.Leader{Broker: p.Leader, Epoch: p.LeaderEpoch, Code: p.Err, Replicated: len(p.Replicas) > 1}
}

func (v view) Broker(id int32) bool {
	_, ok := v.t.Brokers[id]
	return ok
}

// carryOut executes the machine's effects in the order that machine.Effects defines. small says that its fetches are
// small ones. No lock is held.
func (d *Driver) carryOut(e *machine.Effects, small bool) {
	if d.opts.Notice != nil {
		for _, n := range e.Notices {
			d.opts.Notice(n)
		}
	}
	if len(e.Track) > 0 {
		seam.AddTopics(d.cl, e.Track...)
	}
	if len(e.Untrack) > 0 {
		seam.RemoveTopics(d.cl, e.Untrack...)
	}
	var hints []seam.LeaderHint
	for _, l := range e.Leaders {
		hints = append(hints, seam.LeaderHint{TopicID: l.TopicID, Partition: l.Partition, Leader: l.Leader.Broker, Epoch: l.Leader.Epoch})
	}
	seam.LearnLeaders(d.cl, hints, nil)
	if e.Refresh {
		d.cl.RefreshMetadata()
	}
	for _, l := range e.Lookups {
		d.lookUp(l)
	}
	for _, f := range e.Fetches {
		d.fetch(f, small)
	}
}

// fetch sends a fetch. Unless it is small, it first reserves memory for the response.
func (d *Driver) fetch(f *machine.Fetch, small bool) {
	if f.Final {
		seam.Issue(d.cl, f.Broker, d.class, &seam.Call{Key: wire.KeyFetch, MinVersion: 7, Append: d.opts.appendFetch(f), Done: func(seam.Reply) {}})
		return
	}
	switch reserve := int64(f.MaxBytes); {
	case small:
		d.issue(f, 0)
	case d.budget.TryAcquire(reserve):
		d.issue(f, reserve)
	default:
		d.reserve(f)
	}
}

// reserve sends a fetch once the budget has room for it. The driver's goroutine must not block, so another one waits.
// There is at most one for each broker, since each has one fetch in flight, and one that stands in.
func (d *Driver) reserve(f *machine.Fetch) {
	r := &reservation{d: d, f: f, bytes: int64(f.MaxBytes), fetches: d.budget.Fetches(), moved: time.Now()}
	d.mu.Lock()
	d.reserving = append(d.reserving, r)
	d.evict(false)
	d.mu.Unlock()
	d.group.Go(r.run) // ends when there is memory, or with d.ctx
}

// issue sends a fetch, for which so many bytes of the budget are reserved.
func (d *Driver) issue(f *machine.Fetch, reserve int64) {
	var buffer []byte // of the response, if it comes from the pool
	sent := time.Now()
	call := &seam.Call{
		Key: wire.KeyFetch, Append: d.opts.appendFetch(f), Timeout: d.cl.Config().RequestTimeout + f.MaxWait,
		Done:     func(r seam.Reply) { d.onFetchResponse(f, reserve, r, buffer) },
		Arriving: func(missing int, w seam.Window) bool { return d.arriving(f, sent, missing, w) },
		// MaxBytes counts only records. Each partition adds some dozen bytes of other fields.
		MaxResponse: int(f.MaxBytes) + 4096 + 256*len(f.Parts),
	}
	if !f.ByID {
		call.MaxVersion = 12 // the last version with topic names
	}
	if d.pool != nil {
		if d.pool.trim(time.Now()) {
			d.cache.DropSpares()
		}
		call.Memory = func(n int) []byte {
			buffer = d.pool.get(n)
			return buffer
		}
	}
	seam.Issue(d.cl, f.Broker, d.class, call)
}

// lookUp sends a ListOffsets or OffsetForLeaderEpoch request.
func (d *Driver) lookUp(l *machine.Lookup) {
	call := &seam.Call{Key: wire.KeyListOffsets, Append: offsets.ListRequest(d.opts.ReadCommitted, placesOf(l)...).AppendTo}
	decode := func(r seam.Reply) machine.Event { return decodeOffsets(l, r) }
	if l.Epochs {
		call.Key, call.Append = wire.KeyOffsetForLeaderEpoch, appendEpochs(l)
		call.MinVersion = 3 // older versions need permissions on the cluster
		decode = func(r seam.Reply) machine.Event { return d.decodeEpochs(l, r) }
	}
	call.Done = func(r seam.Reply) {
		d.measure(l.Broker, r)
		d.Step(decode(r))
	}
	if wait := d.opts.Machine.MaxWait; wait > 0 {
		// It may have to wait for a long-polling fetch on the same connection.
		call.Timeout = d.cl.Config().RequestTimeout + wait + time.Second
	}
	seam.Issue(d.cl, l.Broker, d.class, call)
}

// Connect opens the connections to the leaders of partitions that are about to be added. The handshakes then overlap
// with the search for their start offsets. It does not block.
func (d *Driver) Connect(parts []machine.TopicPartition) {
	leaders := view{d.cl.Topology()}
	var fresh []int32
	d.mu.Lock()
	for _, tp := range parts {
		if id := leaders.Leader(tp).Broker; id >= 0 && !d.closed && !d.contacted[id] {
			d.contacted[id] = true
			fresh = append(fresh, id)
		}
	}
	d.toConnect = append(d.toConnect, fresh...)
	d.mu.Unlock()
	if len(fresh) > 0 {
		signal(d.wake)
	}
}

// connect sends a broker the cheapest request. Later ones do not wait for its response, which measures the link.
func (d *Driver) connect(broker int32) {
	seam.Issue(d.cl, broker, d.class, &seam.Call{
		Key: wire.KeyApiVersions, MaxVersion: 1, Append: message.NewApiVersionsRequest().AppendTo,
		Done: func(r seam.Reply) { d.measure(broker, r) },
	})
}
