package machine

import (
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/record"
)

// liveCluster makes the events of live traffic: few of many partitions get records, and the brokers respond only with
// those that have changed. Now and then, any other event happens.
type liveCluster struct {
	rnd   *rand.Rand
	cfg   Config
	now   time.Time
	apply func(Event) Effects

	order    []TopicPartition
	logs     map[TopicPartition]*liveLog
	ids      map[string]wire.UUID
	sessions map[int32]map[TopicPartition]*liveEntry
	pending  []func() // requests without a response
	buffered []Drained
}

type liveLog struct {
	leader, epoch, preferred int32
	end, open                int64 // open is the number of offsets in an open transaction
}

// liveEntry is a partition in a broker's fetch session, with the offsets that the broker has reported last.
type liveEntry struct {
	FetchPart
	end, open int64
}

func newLiveCluster(seed uint64) *liveCluster {
	c := &liveCluster{rnd: rand.New(rand.NewPCG(seed, 11)), now: time.UnixMilli(1), logs: map[TopicPartition]*liveLog{},
		ids: map[string]wire.UUID{}, sessions: map[int32]map[TopicPartition]*liveEntry{}}
	c.cfg = Config{MaxBytes: 20000, MaxPartitionBytes: 2000, MaxWait: 500 * time.Millisecond, Reset: Latest, Adopt: c.oneIn(2),
		ReplicaExpiry: 20 * time.Second, APITimeout: 3 * time.Second, Standstill: 2 * time.Second, Seed: seed,
		RetryBackoff: 100 * time.Millisecond, RetryBackoffMax: time.Second, FitMaxBytes: c.oneIn(2), FitPartitionBytes: !c.oneIn(4)}
	for _, topic := range []string{"a", "b"} {
		c.ids[topic] = wire.UUID{topic[0]}
		if c.oneIn(5) {
			c.ids[topic] = wire.UUID{}
		}
		for i := range 1 + c.rnd.Int32N(12) {
			tp := TopicPartition{Topic: topic, Partition: i}
			c.order = append(c.order, tp)
			c.logs[tp] = &liveLog{leader: c.broker(), epoch: 1, preferred: -1}
		}
	}
	return c
}

func (c *liveCluster) oneIn(n int) bool { return c.rnd.IntN(n) == 0 }
func (c *liveCluster) broker() int32    { return 1 + c.rnd.Int32N(3) }

func (c *liveCluster) run(steps int) {
	for _, tp := range c.order {
		c.step(Added{TopicPartition: tp, Start: Latest})
	}
	c.announce(1, 2, 3)

	for range steps {
		tp := c.order[c.rnd.IntN(len(c.order))]
		switch n := c.rnd.IntN(40); {
		case n < 18 && len(c.pending) > 0:
			i := c.rnd.IntN(len(c.pending))
			respond := c.pending[i]
			c.pending = slices.Delete(c.pending, i, i+1)
			respond()
		case n < 26 && len(c.buffered) > 0:
			c.step(c.buffered[0])
			c.buffered = c.buffered[1:]
		case n < 31:
			c.logs[tp].end += 1 + c.rnd.Int64N(3)
		case n < 38:
			c.now = c.now.Add(time.Duration(c.rnd.IntN(200)) * time.Millisecond)
			c.step(Woke{})
		default:
			c.disturb(tp)
		}
	}
}

func (c *liveCluster) disturb(tp TopicPartition) {
	l := c.logs[tp]
	choices := []func(){
		func() { l.leader, l.epoch = c.broker(), l.epoch+1 },
		func() { l.preferred = c.broker() },
		func() { l.open = min(c.rnd.Int64N(2), l.end) },
		func() { l.end += 100 },
		func() { c.announce(1, 2, 3) },
		func() { c.announce(c.broker(), c.broker(), c.broker(), c.broker()) },
		func() { delete(c.sessions, c.broker()) },
		func() { c.now = c.now.Add(time.Duration(c.rnd.IntN(7000)) * time.Millisecond) },
		func() { c.step(Paused{tp}) },
		func() { c.step(Resumed{tp}) },
		func() { c.step(Delayed{tp, c.now.Add(time.Second)}) },
		func() { c.step(Sought{TopicPartition: tp, To: AtOffset(c.rnd.Int64N(l.end + 2))}) },
		func() { c.step(Broken{TopicPartition: tp, Position: Position{l.end, -1}, Err: ErrCorrupt}) },
		func() { c.step(Removed{tp}) },
		func() {
			c.step(Removed{tp})
			c.step(Added{TopicPartition: tp, Start: AtOffset(l.end)})
		},
		func() {
			c.step(Measured{Broker: c.broker(), Window: between{0, 1 << (8 + c.rnd.IntN(22))}, Missing: c.rnd.IntN(2)})
		},
		func() {
			if c.oneIn(4) {
				c.ids[tp.Topic] = wire.UUID{tp.Topic[0], c.ids[tp.Topic][1] + 1}
			}
		},
	}
	choices[c.rnd.IntN(len(choices))]()
}

func (c *liveCluster) announce(brokers ...int32) {
	v := &testView{brokers: brokers, ids: maps.Clone(c.ids), leaders: map[TopicPartition]Leader{}}
	for tp, l := range c.logs {
		v.leaders[tp] = Leader{Broker: l.leader, Epoch: l.epoch}
	}
	c.step(TopologyChanged{v})
}

func (c *liveCluster) step(ev Event) {
	eff := c.apply(ev)
	for _, d := range eff.Deliver {
		if d.Chunk != nil {
			c.buffered = append(c.buffered, Drained{d.TopicPartition, d.Generation, len(d.Chunk.Records)})
		}
	}
	for _, v := range eff.Voided {
		for i, d := range c.buffered {
			if d.TopicPartition == v.TopicPartition {
				c.buffered[i] = Drained{}
			}
		}
	}
	for _, l := range eff.Lookups {
		c.pending = append(c.pending, func() { c.step(c.lookUp(l)) })
	}
	for _, f := range eff.Fetches {
		c.pending = append(c.pending, func() { c.step(c.fetch(f)) })
	}

	if eff.Refresh && c.oneIn(4) {
		c.announce(1, 2, 3)
	}
	if eff.Wake && !c.oneIn(5) { // a driver may see further events before it plans
		c.step(Woke{})
	}
}

func (c *liveCluster) lookUp(l *Lookup) Event {
	offsets, ends := OffsetsReceived{Lookup: l}, EpochEndsReceived{Lookup: l}
	for _, p := range l.Parts {
		end := c.logs[p.TopicPartition].end
		offsets.Found = append(offsets.Found, FoundOffset{Offset: end, Epoch: 1})
		ends.Ends = append(ends.Ends, EpochEnd{Epoch: p.Epoch, End: end, Consumed: nowhere})
	}
	if l.Epochs {
		return ends
	}
	return offsets
}

func (c *liveCluster) fetch(f *Fetch) Event {
	if f.Epoch == epochInitial {
		c.sessions[f.Broker] = map[TopicPartition]*liveEntry{}
	}
	session := c.sessions[f.Broker]
	switch {
	case c.oneIn(100):
		return FetchFailed{f.Broker, errLost}
	case session == nil:
		return FetchReceived{Broker: f.Broker, Code: errcode.FetchSessionIdNotFound}
	}
	for _, g := range f.Forget {
		delete(session, g.TopicPartition)
	}
	for _, p := range f.Parts {
		if session[p.TopicPartition] == nil {
			session[p.TopicPartition] = &liveEntry{end: -1}
		}
		session[p.TopicPartition].FetchPart = p
	}

	ev := FetchReceived{Broker: f.Broker, SessionID: 7}
	if c.oneIn(100) {
		ev.SessionID = noSession
	}
	for _, tp := range c.order {
		if e := session[tp]; e != nil {
			ev.Parts = c.appendChange(ev.Parts, f, e)
		}
	}
	return ev
}

func (c *liveCluster) appendChange(parts []FetchedPart, f *Fetch, e *liveEntry) []FetchedPart {
	l := c.logs[e.TopicPartition]
	out := FetchedPart{TopicPartition: e.TopicPartition, Preferred: -1, HighWatermark: l.end, LastStable: l.end - l.open,
		Leader: Leader{Broker: -1}}
	if f.ByID {
		out.Topic, out.TopicID = "", e.TopicID
	}
	switch {
	case f.Broker != l.leader && f.Broker != l.preferred:
		out.Code = errcode.NotLeaderOrFollower
	case e.Offset > l.end:
		out.Code = errcode.OffsetOutOfRange
	case l.preferred >= 0 && l.preferred != f.Broker && !f.NoRack:
		out.Preferred = l.preferred
	case e.Offset < out.LastStable:
		n := min(out.LastStable-e.Offset, 30)
		b := record.NewBuilder(nil)
		b.Append(1, nil, make([]byte, n*n), nil)
		out.Records, out.Next = b.Seal(record.NoProducer()), Position{e.Offset + n, l.epoch}
	case e.end == l.end && e.open == l.open:
		return parts
	}
	e.end, e.open = l.end, l.open
	return append(parts, out)
}
