package machine

import (
	"github.com/ottla-kafka/ottla/fakebroker/internal/storage"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/record"
)

// handleFetch processes a Fetch response.
func (f *Fetcher) handleFetch(resp *message.FetchResponse) {
	switch code := errcode.Code(resp.ErrorCode); {
	case code == errcode.FetchSessionIdNotFound:
		f.session.reset()
		f.session.id = 0
		return
	case code != errcode.None:
		f.session.reset()
		if code != errcode.InvalidFetchSessionEpoch {
			f.retryAt = f.now.Add(f.o.FetchBackoff)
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
			old := c.LeaderEpoch != c.requested.CurrentLeaderEpoch
			if c.phase != fetching || c.end != c.requested.FetchOffset || old {
				f.session.reset() // it was added again since the request was sent
				continue
			}
			f.handlePartition(c, p)
		}
	}
}

// handlePartition processes one partition of a Fetch response.
func (f *Fetcher) handlePartition(c *fetchState, p *message.FetchResponsePartitionData) {
	switch code := errcode.Code(p.ErrorCode); code {
	case errcode.None:
	case errcode.OffsetOutOfRange:
		c.phase, c.leaderEnd = outOfRange, -1
		return
	case errcode.FencedLeaderEpoch:
		c.phase = fenced
		return
	default:
		// Usually one of the two brokers has stale metadata.
		pause := f.o.backoff(&c.fails)
		c.retryAt = f.now.Add(pause)
		if pause == f.o.FetchBackoff {
			f.note("partition %d of %s: broker %d responds with %s, next try in %s", c.Index, c.TopicName, f.leader, code.Name(), pause)
		}
		return
	}
	c.fails = 0
	w := Write{Key: c.Key, LeaderEpoch: c.LeaderEpoch, LogStart: -1, Watermark: -1}
	if p.DivergingEpoch.Epoch >= 0 {
		// Ignore the rest of the response: below its high watermark, this log may differ from the leader's.
		f.session.reset()
		w.Truncation, w.Offset = TruncateTo, f.truncationOffset(c, storage.EpochEnd{Epoch: p.DivergingEpoch.Epoch, EndOffset: p.DivergingEpoch.EndOffset})
		if (w.Offset < c.end && w.Offset <= p.LogStartOffset) || c.truncatesCompacted(w.Offset) {
			// The leader has deleted all records that would remain, so they cannot be compared. Its log may begin
			// inside a batch, where this one must not end. compaction.go has the other reasons.
			w.Truncation, w.Offset = TruncateAll, p.LogStartOffset
		}
		if w.Offset < c.end { // else only an epoch without records is dropped
			f.note("partition %d of %s: truncating from offset %d to %d, to agree with broker %d", c.Index, c.TopicName, c.end, w.Offset, f.leader)
		}
		f.write(w)
		return
	}
	var next int64
	w.Records, next = f.appendable(c, p.Records)
	if len(w.Records) > 0 {
		if first, err := record.ParseHeader(w.Records); err == nil && first.BaseOffset < c.end && max(p.LogStartOffset, c.Log.LogStartOffset()) >= c.end {
			// After DeleteRecords, one of the logs starts inside a batch, which is stored whole. This log has no live
			// records.
			w.Truncation, w.Offset = TruncateAll, first.BaseOffset
		}
		f.moveToBack(c)
	} else if len(p.Records) > 0 {
		c.retryAt = f.now.Add(f.o.FetchBackoff)
		f.note("partition %d of %s: what broker %d sent does not continue the log at offset %d, next try in %s",
			c.Index, c.TopicName, f.leader, c.end, f.o.FetchBackoff)
	}
	c.lagging = next < p.HighWatermark
	if p.HighWatermark > c.Log.HighWatermark() {
		w.Watermark = p.HighWatermark
	}
	if start := c.Log.LogStartOffset(); w.Truncation != NoTruncation || p.LogStartOffset > start {
		w.LogStart = max(p.LogStartOffset, start) // truncation lowers it, and the leader does not send an unchanged offset again
	}
	if len(w.Records) > 0 || w.Watermark >= 0 || w.LogStart >= 0 {
		f.write(w)
	}
}

// truncationOffset returns the offset to truncate to, given the leader's diverging epoch and its end offset. If this
// log does not have that epoch, it truncates to the end of the next lower one, and the next response may truncate
// further.
func (f *Fetcher) truncationOffset(c *fetchState, leader storage.EpochEnd) int64 {
	to := min(leader.EndOffset, c.end)
	if mine := c.Log.EndOffsetForEpoch(leader.Epoch); mine.Epoch == leader.Epoch {
		to = min(to, mine.EndOffset)
	} else if mine.Epoch >= 0 {
		to = min(c.end, mine.EndOffset)
	}
	return to
}

// appendable returns the whole batches that continue the log, and the offset after them. It stops at a partial batch.
// It also stops at a leader epoch that this broker does not know yet, because that epoch may have another leader.
func (f *Fetcher) appendable(c *fetchState, records []byte) ([]byte, int64) {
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
		size += len(one)
		next = h.NextOffset()
		rest = after
	}
	if size == 0 {
		return nil, next
	}
	return records[:size:size], next
}
