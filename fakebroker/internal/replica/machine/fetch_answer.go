package machine

import (
	"github.com/ottla-kafka/ottla/fakebroker/internal/storage"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/record"
)

// fetched takes the answer to a Fetch.
func (f *Fetcher) fetched(resp *message.FetchResponse) {
	switch code := errcode.Code(resp.ErrorCode); {
	case code == errcode.FetchSessionIdNotFound:
		f.session.lost()
		f.session.id = 0
		return
	case code != errcode.None:
		f.session.lost()
		if code != errcode.InvalidFetchSessionEpoch {
			f.rest = f.now.Add(f.o.FetchBackoff)
			f.note("broker %d refuses to be copied from: %s", f.leader, code.Name())
		}
		return
	case f.session.epoch == 0:
		f.session.opened(resp.SessionId)
	default:
		f.session.next()
	}
	for i := range resp.Responses {
		t := &resp.Responses[i]
		for j := range t.Partitions {
			p := &t.Partitions[j]
			c := f.byKey[Key{t.TopicId, p.PartitionIndex}]
			if c == nil {
				continue // it was removed, and the next request says so
			}
			f.touch(c)
			old := c.LeaderEpoch != c.asked.CurrentLeaderEpoch
			if c.phase != fetching || c.end != c.asked.FetchOffset || old {
				f.session.lost() // it was added again since the request was sent
				continue
			}
			f.take(c, p)
		}
	}
}

// take takes what the answer says about one partition.
func (f *Fetcher) take(c *copying, p *message.FetchResponsePartitionData) {
	switch code := errcode.Code(p.ErrorCode); code {
	case errcode.None:
	case errcode.OffsetOutOfRange:
		c.phase, c.leaderEnd = lost, -1
		return
	case errcode.FencedLeaderEpoch:
		c.phase = fenced
		return
	default:
		// Mostly the leader or this broker has older metadata than the other.
		pause := f.o.pause(&c.fails)
		c.restUntil = f.now.Add(pause)
		if pause == f.o.FetchBackoff {
			f.note("partition %d of %s: broker %d answers %s, next try in %s", c.Index, c.TopicName, f.leader, code.Name(), pause)
		}
		return
	}
	c.fails = 0
	w := Write{Key: c.Key, LeaderEpoch: c.LeaderEpoch, LogStart: -1, Watermark: -1}
	if p.DivergingEpoch.Epoch >= 0 {
		// Nothing else of the answer counts yet: up to its watermark this log may have other records than the leader's.
		f.session.lost()
		w.Cut, w.Offset = CutTo, f.agree(c, storage.EpochEnd{Epoch: p.DivergingEpoch.Epoch, EndOffset: p.DivergingEpoch.EndOffset})
		if w.Offset < c.end && w.Offset <= p.LogStartOffset || c.cutsCompacted(w.Offset) {
			// The leader has deleted all that would be left, so nobody can tell whether it was the same. Its log may begin inside
			// a batch, where this one must not end. For the other reasons see compaction.go.
			w.Cut, w.Offset = CutAll, p.LogStartOffset
		}
		if w.Offset < c.end { // else only an epoch without records goes
			f.note("partition %d of %s: truncating from offset %d to %d, to agree with broker %d", c.Index, c.TopicName, c.end, w.Offset, f.leader)
		}
		f.write(w)
		return
	}
	var next int64
	if w.Records, next = f.whole(c, p.Records); len(w.Records) > 0 {
		if first, err := record.ParseHeader(w.Records); err == nil && first.BaseOffset < c.end && max(p.LogStartOffset, c.Log.LogStartOffset()) >= c.end {
			// One of the logs begins inside a batch (DeleteRecords), which is stored whole. This log has nothing that counts.
			w.Cut, w.Offset = CutAll, first.BaseOffset
		}
		f.last(c)
	} else if len(p.Records) > 0 {
		c.restUntil = f.now.Add(f.o.FetchBackoff)
		f.note("partition %d of %s: what broker %d sent does not continue the log at offset %d, next try in %s", c.Index, c.TopicName, f.leader, c.end, f.o.FetchBackoff)
	}
	c.lagging = next < p.HighWatermark
	if p.HighWatermark > c.Log.HighWatermark() {
		w.Watermark = p.HighWatermark
	}
	if start := c.Log.LogStartOffset(); w.Cut != NoCut || p.LogStartOffset > start {
		w.LogStart = max(p.LogStartOffset, start) // a cut lowers it, and the leader does not tell the same offset twice
	}
	if len(w.Records) > 0 || w.Watermark >= 0 || w.LogStart >= 0 {
		f.write(w)
	}
}

// agree is where a log has to end to agree with the leader's, whose largest epoch up to this log's last one ends at an offset. If
// this log does not know that epoch it goes back behind the largest one below, and the next answer says more.
func (f *Fetcher) agree(c *copying, leader storage.EpochEnd) int64 {
	to := min(leader.EndOffset, c.end)
	if mine := c.Log.EndOffsetForEpoch(leader.Epoch); mine.Epoch == leader.Epoch {
		to = min(to, mine.EndOffset)
	} else if mine.Epoch >= 0 {
		to = min(c.end, mine.EndOffset)
	}
	return to
}

// whole returns the batches that continue a log, without a last one that the size limit has cut, and the offset behind them.
// Batches of an epoch that this broker has not heard of are left for later: who leads then may be another one.
func (f *Fetcher) whole(c *copying, records []byte) ([]byte, int64) {
	size, next := 0, c.end
	for rest := records; len(rest) > 0; {
		one, after, err := record.Next(rest)
		if err != nil {
			break
		}
		h, err := record.ParseHeader(one)
		if err != nil || h.PartitionLeaderEpoch > c.LeaderEpoch || h.NextOffset() <= next {
			break
		}
		size, next, rest = size+len(one), h.NextOffset(), after
	}
	if size == 0 {
		return nil, next
	}
	return records[:size:size], next
}
