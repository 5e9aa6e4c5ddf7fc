package fetch

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/client/seam/offsets"
	"github.com/ottla-kafka/ottla/consumer/internal/machine"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// onFetchResponse handles the response or error of a fetch. It runs in the connection's goroutine.
func (d *Driver) onFetchResponse(f *machine.Fetch, reserve int64, r seam.Reply, buffer []byte) {
	owner := d.newResponse(reserve, int64(len(r.Body)))
	defer owner.refer(-byReader)
	d.add(inResident, -int64(f.Backlog))
	if r.Err == nil {
		owner.buffer = buffer
	}
	d.measure(f.Broker, r)
	if r.Err != nil {
		d.Step(machine.FetchFailed{Broker: f.Broker, Err: r.Err})
		return
	}
	m := seam.MeterOf(d.cl)
	m.FetchLatency.Add(r.Latency)
	m.FetchedBytes.Add(int64(len(r.Body)))
	scratch := fetchScratches.Get().(*fetchScratch)
	defer scratch.recycle()
	ev, nodes, err := d.decodeFetch(f, r, owner, scratch)
	if err != nil {
		d.Step(machine.FetchFailed{Broker: f.Broker, Err: err})
		return
	}
	d.learn(ev.Parts, nodes)
	d.Step(ev)
}

// learn passes the new leaders in a fetch response, with their addresses, to the client (KIP-951).
func (d *Driver) learn(parts []machine.FetchedPart, nodes []client.Node) {
	if len(nodes) == 0 {
		return
	}
	var hints []seam.LeaderHint
	for _, p := range parts {
		if p.Leader.Broker >= 0 {
			hints = append(hints, seam.LeaderHint{TopicID: p.TopicID, Partition: p.Partition, Leader: p.Leader.Broker, Epoch: p.Leader.Epoch})
		}
	}
	seam.LearnLeaders(d.cl, hints, nodes)
}

// measured returns the event for what a broker's connection has measured.
func (d *Driver) measured(broker int32, w seam.Window) machine.Measured {
	return machine.Measured{Broker: broker, Window: boundedWindow{w, int(d.opts.MinBytes), d.maxGrown}}
}

// measure passes the window of a reply to the machine. Call it before the reply's own event causes a plan.
func (d *Driver) measure(broker int32, r seam.Reply) {
	if !r.Written {
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if r.Err == nil { // responses come in order, so the slow one is complete
		delete(d.slow, broker)
	}
	d.machine.Step(time.Now(), d.measured(broker, r.Window))
}

// arriving is called while the slow response to a fetch arrives. It returns false if the rest is not worth the wait.
func (d *Driver) arriving(f *machine.Fetch, sent time.Time, missing int, w seam.Window) (worthIt bool) {
	now := time.Now()
	ev := d.measured(f.Broker, w)
	ev.Missing = missing
	limit := d.cl.Config().RequestTimeout + f.MaxWait
	d.mu.Lock()
	eff := d.machine.Step(now, ev)
	worthIt = !eff.Abandon && !d.closed
	d.lastArrival = now
	s := d.slow[f.Broker]
	if !s.continues(now) {
		s.since = sent
	}
	s.arrived = now
	s.overdue = now.Sub(s.since) > limit
	d.slow[f.Broker] = s
	d.mu.Unlock()
	return worthIt
}

// ReadReply decodes a response, or returns the error of its request.
func ReadReply(r seam.Reply, into message.Response) error {
	if r.Err != nil {
		return r.Err
	}
	if err := into.ReadFrom(wire.NewReader(r.Body), r.Version); err != nil {
		return fmt.Errorf("response to %v v%d of %d bytes: %w", into.Key(), r.Version, len(r.Body), err)
	}
	return nil
}

// fetchScratch has the arrays into which a fetch response is decoded. On live traffic they are larger than its records.
type fetchScratch struct {
	response message.FetchResponse
	parts    []machine.FetchedPart
}

var fetchScratches = sync.Pool{New: func() any { return new(fetchScratch) }}

// recycle keeps the arrays, but nothing that points into the response.
func (s *fetchScratch) recycle() {
	topics := s.response.Responses
	for i, t := range topics {
		clear(t.Partitions)
		topics[i] = message.FetchableTopicResponse{Partitions: t.Partitions}
	}
	clear(s.parts)
	*s = fetchScratch{response: message.FetchResponse{Responses: topics}, parts: s.parts[:0]}
	fetchScratches.Put(s)
}

// decodeFetch converts a fetch response to an event. It does not copy the records.
func (d *Driver) decodeFetch(f *machine.Fetch, r seam.Reply, owner *block, into *fetchScratch) (machine.FetchReceived, []client.Node, error) {
	resp := &into.response
	if err := ReadReply(r, resp); err != nil {
		return machine.FetchReceived{}, nil, err
	}
	ev := machine.FetchReceived{Broker: f.Broker, Code: errcode.Code(resp.ErrorCode), SessionID: resp.SessionId}
	ev.Throttled = resp.ThrottleTimeMs > 0
	n := 0
	for i := range resp.Responses {
		n += len(resp.Responses[i].Partitions)
	}
	ev.Parts = slices.Grow(into.parts, n)
	for i := range resp.Responses {
		t := &resp.Responses[i]
		for j := range t.Partitions {
			ev.Parts = append(ev.Parts, d.part(t, &t.Partitions[j], owner))
		}
	}
	into.parts = ev.Parts

	var nodes []client.Node
	for _, e := range resp.NodeEndpoints {
		n := client.Node{ID: e.NodeId, Host: e.Host, Port: e.Port}
		if e.Rack != nil {
			n.Rack = *e.Rack
		}
		nodes = append(nodes, n)
	}
	return ev, nodes, nil
}

// part converts one partition of a fetch response.
func (d *Driver) part(t *message.FetchableTopicResponse, p *message.FetchResponsePartitionData, owner *block) machine.FetchedPart {
	out := machine.FetchedPart{
		TopicPartition: machine.TopicPartition{Topic: t.Topic, Partition: p.PartitionIndex}, TopicID: t.TopicId,
		Code: errcode.Code(p.ErrorCode), HighWatermark: p.HighWatermark, LastStable: p.LastStableOffset, LogStart: p.LogStartOffset,
		Preferred: p.PreferredReadReplica, Owner: owner,
		Leader: machine.Leader{Broker: p.CurrentLeader.LeaderId, Epoch: p.CurrentLeader.LeaderEpoch},
	}
	if !d.opts.ReadCommitted {
		out.LastStable = -1 // some brokers send it even for read_uncommitted
	}
	if p.DivergingEpoch.Epoch >= 0 || p.DivergingEpoch.EndOffset >= 0 {
		out.Diverging = &machine.EpochEnd{Epoch: p.DivergingEpoch.Epoch, End: p.DivergingEpoch.EndOffset,
			Consumed: d.consumed(out.Topic, p.PartitionIndex, t.TopicId)}
	}
	if len(p.AbortedTransactions) > 0 {
		out.Aborted = make([]machine.Aborted, len(p.AbortedTransactions))
		for i, a := range p.AbortedTransactions {
			out.Aborted[i] = machine.Aborted{ProducerID: a.ProducerId, FirstOffset: a.FirstOffset}
		}
	}
	if len(p.Records) > 0 {
		out.Records, out.Next, out.Broken = scan(p.Records)
		if out.Broken != nil {
			out.After = secondBaseOffset(p.Records[len(out.Records):])
		}
	}
	return out
}

// decodeOffsets converts a ListOffsets response to an event.
func decodeOffsets(l *machine.Lookup, r seam.Reply) machine.OffsetsReceived {
	var resp message.ListOffsetsResponse
	ev := machine.OffsetsReceived{Lookup: l, Err: ReadReply(r, &resp)}
	if ev.Err != nil {
		return ev
	}
	found := offsets.ListedFor(&resp, placesOf(l))
	for _, p := range l.Parts {
		f, ok := found[p.TopicPartition]
		if !ok {
			f.ErrorCode = int16(errcode.UnknownServerError) // the response lacks a requested partition
		}
		ev.Found = append(ev.Found, machine.FoundOffset{Code: errcode.Code(f.ErrorCode), Offset: f.Offset, Epoch: f.LeaderEpoch})
	}
	return ev
}

// decodeEpochs converts an OffsetForLeaderEpoch response to an event.
func (d *Driver) decodeEpochs(l *machine.Lookup, r seam.Reply) machine.EpochEndsReceived {
	var resp message.OffsetForLeaderEpochResponse
	ev := machine.EpochEndsReceived{Lookup: l, Err: ReadReply(r, &resp)}
	if ev.Err != nil {
		return ev
	}
	ends := map[machine.TopicPartition]machine.EpochEnd{}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			ends[machine.TopicPartition{Topic: t.Topic, Partition: p.Partition}] = machine.EpochEnd{
				Code: errcode.Code(p.ErrorCode), Epoch: p.LeaderEpoch, End: p.EndOffset}
		}
	}
	for _, p := range l.Parts {
		e, ok := ends[p.TopicPartition]
		if !ok {
			e.Code = errcode.UnknownServerError
		}
		e.Consumed = d.consumed(p.Topic, p.Partition, wire.UUID{})
		ev.Ends = append(ev.Ends, e)
	}
	return ev
}

// consumed returns the application's position in a partition. Its fields are -1 if unknown.
func (d *Driver) consumed(topic string, partition int32, id wire.UUID) machine.Position {
	if topic == "" {
		if t := d.cl.Topology().TopicByID(id); t != nil {
			topic = t.Name
		}
	}
	p, _ := d.Position(machine.TopicPartition{Topic: topic, Partition: partition})
	return p
}
