package machine

import (
	"time"

	"github.com/ottla-kafka/ottla/wire"
)

// add starts reading a partition, unless it is being read already.
func (f *Fetcher) add(now time.Time, ev Added, eff *Effects) {
	if f.byName[ev.TopicPartition] != nil {
		return
	}
	p := newPartition(ev.TopicPartition)
	p.endAt = now // the first fetch will report the end offset
	p.paused, p.topicID = ev.Paused, ev.TopicID
	p.appetite = f.cfg.firstAppetite()
	f.parts.add(p)
	f.active.add(p)
	f.byName[ev.TopicPartition] = p
	f.topics[ev.Topic]++
	if f.topics[ev.Topic] == 1 {
		eff.Track = append(eff.Track, ev.Topic)
	}
	f.start(p, ev.Start, "no position yet", eff)
	if f.view != nil {
		f.applyMetadata(p, eff)
	} else {
		p.failing, p.lastErr = now, errNoMetadata
	}
	eff.Wake = true
}

// start sets a partition's position, or begins to look it up. If to is unset, the reset policy decides.
func (f *Fetcher) start(p *partition, to Where, why string, eff *Effects) {
	switch {
	case to.kind == whereOffset:
		p.moveTo(Position{to.value, to.epoch}, eff)
		if to.epoch >= 0 {
			p.state = validating
		}
	case !to.IsZero():
		p.resolve(to, why)
	default:
		f.reset(p, why, ErrNoPosition, eff)
	}
}

// remove forgets a partition. The next request to its broker removes it from the fetch session.
func (f *Fetcher) remove(tp TopicPartition, eff *Effects) {
	p := f.activate(tp)
	if p == nil {
		return
	}
	p.void(eff)
	delete(f.byName, tp)
	f.parts.remove(p)
	f.topics[tp.Topic]--
	if f.topics[tp.Topic] == 0 {
		delete(f.topics, tp.Topic)
		eff.Untrack = append(eff.Untrack, tp.Topic)
	}
}

// seek moves a partition's position, and restarts it if it is halted. It halts again if the position belongs to a
// replaced topic.
func (f *Fetcher) seek(ev Sought, eff *Effects) {
	p := f.activate(ev.TopicPartition)
	if p == nil {
		return
	}
	p.void(eff)
	if f.view != nil {
		p.clearFailures()
	}
	p.brokenAt = -1
	p.appetite = min(p.appetite, f.cfg.firstAppetite()) // the application may want only a few records from there
	wasHalted := p.state == halted && f.view != nil
	switch {
	case !ev.TopicID.IsZero() && ev.TopicID != p.topicID:
		ev.To = Earliest // the new topic is being read already, and none of it is processed
	case ev.TopicID.IsZero() && wasHalted:
		if id, _, known := f.view.Topic(p.Topic); known && !id.IsZero() && id != p.topicID {
			p.renew(id)
		}
	}
	p.started = false // report the new position as a start, not as an offset reset
	f.start(p, ev.To, "seek", eff)
	if wasHalted {
		f.applyMetadata(p, eff)
	}
	eff.Wake = true
}

// pause excludes a partition from fetches, or includes it again.
func (f *Fetcher) pause(now time.Time, tp TopicPartition, on bool, eff *Effects) {
	if p := f.activate(tp); p != nil && p.paused != on {
		p.paused = on
		if on {
			p.leftOut = now
		}
		eff.Wake = !on
	}
}

// delay excludes a partition from fetches for a while.
func (f *Fetcher) delay(now time.Time, ev Delayed, eff *Effects) {
	if p := f.activate(ev.TopicPartition); p != nil {
		p.delayedUntil, p.leftOut = ev.Until, now
		eff.Wake = true
	}
}

// drained frees buffer space of a partition. It requests a wakeup only if a fetch could be sent now.
func (f *Fetcher) drained(ev Drained, eff *Effects) {
	p := f.activate(ev.TopicPartition)
	if p == nil || p.generation != ev.Generation {
		return
	}
	p.bufferedBytes -= ev.Bytes
	p.bufferedChunks--
	eff.Wake = p.lastFetch < 0 || !f.broker(p.lastFetch).inFlight
}

// broken fetches a corrupt batch once more, in case it was damaged in transit. The second time, it halts the partition.
// A batch that is too large does so at once.
func (f *Fetcher) broken(now time.Time, ev Broken, eff *Effects) {
	p := f.activate(ev.TopicPartition)
	if p == nil || p.generation != ev.Generation {
		return
	}
	p.void(eff)
	p.next = ev.Position
	if p.brokenAt == ev.Position.Offset || TooLarge(ev.Err) {
		f.halt(p, ev.Err, eff)
		return
	}
	p.brokenAt = ev.Position.Offset
	p.state = fetching
	f.retry(p, now, p.lastFetch, ev.Err, false, eff)
	eff.Wake = true
}

// close stops the fetcher. It closes the fetch sessions without waiting for the responses.
func (f *Fetcher) close(eff *Effects) {
	f.closed = true
	for _, b := range f.brokers {
		if b.session.id != noSession {
			eff.Fetches = append(eff.Fetches, &Fetch{Broker: b.id, SessionID: b.session.id, Epoch: epochFinal, ByID: true, Final: true})
		}
	}
	for p := range f.parts.all {
		p.void(eff)
		if f.topics[p.Topic] > 0 {
			delete(f.topics, p.Topic)
			eff.Untrack = append(eff.Untrack, p.Topic)
		}
	}
}

// Rewind takes back buffered chunks, from position to on, so that they are fetched again. The driver uses it to free
// the buffer of a paused partition when others need the memory. It returns false, and changes nothing, if the partition
// has moved meanwhile.
func (f *Fetcher) Rewind(tp TopicPartition, generation uint32, to Position, bytes, chunks int) bool {
	p := f.activate(tp)
	moved := p == nil || p.generation != generation || p.state != fetching
	if moved || chunks > p.bufferedChunks {
		return false
	}
	p.next = to
	p.appetite = 0 // memory is short
	p.bufferedBytes -= bytes
	p.bufferedChunks -= chunks
	return true
}

// Known is what the brokers have reported about a partition.
type Known struct {
	Leader     int32     // -1 unknown
	Source     int32     // the broker that its fetches go to: the leader, or a nearer replica
	Start, End int64     // log start offset and readable end; -1 if unknown
	Buffered   int       // bytes that are delivered and not drained
	TopicID    wire.UUID // id of the topic that is being read; zero if unknown
	Failing    time.Time // since when all attempts have failed; zero if the last one worked
	Err        error     // error of the last attempt, if Failing is set
	AwaitsTurn bool      // Rationed has kept it out of the plans since its last fetch

	HighWatermark   int64     // -1 unknown
	HighWatermarkAt time.Time // all records committed before this time are below HighWatermark
}

// Of returns what is known of a partition. For one that is not being read, the numbers are -1.
func (f *Fetcher) Of(tp TopicPartition) Known {
	p := f.byName[tp]
	if p == nil {
		return Known{Leader: -1, Source: -1, Start: -1, End: -1, HighWatermark: -1}
	}
	k := Known{Leader: p.leader, Source: p.leader, Start: p.logStart, End: p.end, Buffered: p.bufferedBytes,
		TopicID: p.topicID, Failing: p.failing, Err: p.lastErr, AwaitsTurn: !p.awaitsTurn.IsZero(),
		HighWatermark: max(p.watermark, p.end), HighWatermarkAt: p.confirmedAt()}
	if p.preferred >= 0 {
		k.Source = p.preferred
	}
	if !k.Failing.IsZero() && f.receiving(p) {
		k.Failing, k.Err = zeroTime, nil
	}
	return k
}
