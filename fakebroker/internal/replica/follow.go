package replica

import (
	"cmp"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/replica/machine"
	"github.com/ottla-kafka/ottla/fakebroker/internal/storage"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// follow carries out what a Fetcher wants to be done to the log, unless the partition does not follow in that epoch any more.
func (p *Partition) follow(now time.Time, w *machine.Write) {
	p.lock()
	if p.m.Role() != machine.Follower || p.m.Registration().LeaderEpoch != w.LeaderEpoch {
		if w.Err = errcode.FencedLeaderEpoch; p.failed { // until the fetcher is told of the change, it tries again only after a pause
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
	p.wrote()
	if w.Err == nil && w.Watermark >= 0 {
		e = p.m.Replicated(w.LeaderEpoch, w.Watermark)
	}
	warn := p.refusal(now, w)
	p.done(e)
	if warn {
		p.o.Logger.Warn("a follower cannot append what its leader sent, and falls out of sync; it keeps trying", "topic", p.Topic,
			"partition", p.Key.Index, "leader", leader, "offset", p.Log.LogEndOffset(), "err", w.Err)
	}
}

// errMissedMarker comes of a leader that does not have followers start over: Apache Kafka.
var errMissedMarker error = &storage.Error{Code: errcode.InvalidTxnState,
	Message: "the leader has compacted the marker of an open transaction away, so this replica starts over"}

func (p *Partition) change(now time.Time, w *machine.Write) (err error) {
	switch w.Cut {
	case machine.CutTo:
		err = p.Log.TruncateTo(w.Offset, now)
	case machine.CutAll:
		err = p.Log.TruncateFullyAndStartAt(w.Offset, now)
	}
	p.showLog(nil)
	if err == nil && len(w.Records) > 0 {
		var info storage.AppendInfo
		info, err = p.Log.AppendFetched(w.Records, w.Watermark, now)
		p.showLog(w.Records)
		// Only once in a leader epoch: the leader's own log may be like that.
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

// refusal reports whether the outcome of a write needs a warning. The log dir reports errors of the disk itself. mu is held.
func (p *Partition) refusal(now time.Time, w *machine.Write) bool {
	switch storage.CodeOf(w.Err) {
	case errcode.None, errcode.KafkaStorageError, errcode.UnknownTopicOrPartition:
		return false
	}
	if now.Sub(p.warnedAt) < warnEvery {
		return false
	}
	p.warnedAt = now
	return true
}

// syncLogStarts makes the log starts durable that writes have raised. The next Fetch reports them, and the leader then confirms
// DeleteRecords. An error has taken the log dir offline.
func (f *Fetcher) syncLogStarts(writes []machine.Write) {
	var logs []*storage.Log
	for i := range writes {
		if w := &writes[i]; w.LogStart >= 0 && w.Err == nil && f.parts[w.Key] != nil {
			logs = append(logs, f.parts[w.Key].Log)
		}
	}
	_ = storage.SyncLogStarts(logs...)
}
