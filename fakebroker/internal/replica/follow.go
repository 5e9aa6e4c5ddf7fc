package replica

import (
	"cmp"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/replica/machine"
	"github.com/ottla-kafka/ottla/fakebroker/internal/storage"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// follow applies a fetcher's write to the log, unless the partition is no longer a follower in that leader epoch.
func (p *Partition) follow(now time.Time, w *machine.Write) {
	p.lock()
	if p.m.Role() != machine.Follower || p.m.Registration().LeaderEpoch != w.LeaderEpoch {
		w.Err = errcode.FencedLeaderEpoch
		if p.failed { // the fetcher backs off until it learns of the change
			w.Err = errcode.KafkaStorageError
		}
		p.mu.Unlock()
		return
	}
	p.writers++
	leader := p.m.Registration().Leader
	p.mu.Unlock()
	w.Err = p.change(now, w)
	var e machine.Effects
	p.mu.Lock()
	p.endWrite()
	if w.Err == nil && w.Watermark >= 0 {
		e = p.m.Replicated(w.LeaderEpoch, w.Watermark)
	}
	warn := p.shouldWarn(now, w)
	p.applyAndUnlock(e)
	if warn {
		p.o.Logger.Warn("a follower cannot append what its leader sent, and falls out of sync; it keeps trying", "topic", p.Topic,
			"partition", p.Key.Index, "leader", leader, "offset", p.Log.LogEndOffset(), "err", w.Err)
	}
}

// errMissedMarker occurs when the leader is Apache Kafka, which does not make a follower start over after it has purged
// a marker.
var errMissedMarker error = &storage.Error{Code: errcode.InvalidTxnState,
	Message: "the leader has compacted the marker of an open transaction away, so this replica starts over"}

func (p *Partition) change(now time.Time, w *machine.Write) (err error) {
	switch w.Truncation {
	case machine.TruncateTo:
		err = p.Log.TruncateTo(w.Offset, now)
	case machine.TruncateAll:
		err = p.Log.TruncateFullyAndStartAt(w.Offset, now)
	}
	p.observeWrite(nil)
	if err == nil && len(w.Records) > 0 {
		var info storage.AppendInfo
		info, err = p.Log.AppendFetched(w.Records, w.Watermark, now)
		p.observeWrite(w.Records)
		// Start over only once per leader epoch, because the leader's own log may have the same defect.
		if info.MissedMarker && p.missedMarkerIn.Swap(int64(w.LeaderEpoch)+1) != int64(w.LeaderEpoch)+1 {
			err = cmp.Or(p.Log.TruncateFullyAndStartAt(0, now), errMissedMarker)
		}
	}
	if err == nil && w.LogStart >= 0 {
		err = p.Log.RaiseLogStart(w.LogStart)
	}
	return err
}

// warnEvery is how often a follower repeats that it cannot append.
const warnEvery = time.Minute

// shouldWarn reports whether a failed write needs a warning now. The log dir logs disk errors itself. The caller holds
// mu.
func (p *Partition) shouldWarn(now time.Time, w *machine.Write) bool {
	switch storage.CodeOf(w.Err) {
	case errcode.None, errcode.KafkaStorageError, errcode.UnknownTopicOrPartition:
		return false
	}
	return p.warning.Due(now, warnEvery)
}

// syncLogStarts makes the log start offsets durable that the writes have raised. The next Fetch reports them, and the
// leader then completes DeleteRecords. An error has already taken the log dir offline.
func (f *Fetcher) syncLogStarts(writes []machine.Write) {
	var logs []*storage.Log
	for i := range writes {
		if w := &writes[i]; w.LogStart >= 0 && w.Err == nil && f.parts[w.Key] != nil {
			logs = append(logs, f.parts[w.Key].Log)
		}
	}
	_ = storage.SyncLogStarts(logs...)
}
