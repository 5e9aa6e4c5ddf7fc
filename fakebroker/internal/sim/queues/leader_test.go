//go:build explore

package queues

import (
	"slices"
	"time"

	machine "github.com/ottla-kafka/ottla/consumer/seam/explore"
	"github.com/ottla-kafka/ottla/fakebroker/internal/share"
	"github.com/ottla-kafka/ottla/fakebroker/internal/sharepartition"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// A leader drives a share partition as the server does. It also records what it has delivered to members.
type leader struct {
	w      *world
	epoch  int32
	era    *era
	p      *sharepartition.Partition // nil until it is loaded, and after its end
	fenced bool

	start  int64
	count  [records]int16
	holder [records]string
	until  [records]time.Time
}

func (w *world) leader() *leader { return w.leaders[len(w.leaders)-1] }

func (l *leader) finished() bool { return l.p != nil && l.p.Start() == records }

func (w *world) moveLeader() {
	if len(w.leaders) > 0 && w.trouble(2) {
		w.leader().p = nil // it has crashed; otherwise it goes on
	}
	l := &leader{w: w, epoch: int32(len(w.leaders) + 1)}
	w.leaders = append(w.leaders, l)
	w.send(func() {
		s := w.submit(share.Read{Key: key, LeaderEpoch: l.epoch}).(share.State)
		if l.fenced = s.Code != errcode.None; !l.fenced {
			l.load(s)
		}
	})
}

func (l *leader) load(s share.State) {
	w := l.w
	w.check(l.epoch >= w.era.leaderEpoch, "S5: an old leader may read", s.Start)
	l.era, l.start, w.era.leaderEpoch = w.era, s.Start, l.epoch
	batches := slices.Clone(s.Batches)
	for i, b := range batches {
		for o := b.First; o <= b.Last; o++ {
			l.count[o] = b.Count
		}
		if w.plantedBug == "counts are not loaded" {
			batches[i].Count = 0
		} else if w.plantedBug == "states are not loaded" {
			batches[i].State = share.Available
		}
	}
	for o := max(s.Start, 0); o < records; o++ {
		w.check(l.count[o] >= l.era.count[o], "S2: a stored count is lost", o)
	}
	var dead []sharepartition.DeadLetter
	l.p, dead = sharepartition.New(w.settings, s.Start, batches)
	l.bury(dead)
}

func (l *leader) fetch(name string) []sharepartition.Acquisition {
	w, next := l.w, l.p.Next()
	if l.p.Full() || next >= records {
		return nil
	}
	f := sharepartition.Fetch{Member: name, Offset: next, MaxRecords: 1 + w.Int64N(9), BatchSize: 1 + w.Int64N(9), Exact: w.IntN(2) == 0}
	for o := next - next%batchSize; o < records && len(f.Log) < 3; o += batchSize {
		f.Log = append(f.Log, sharepartition.Span{First: o, Last: o + batchSize - 1})
	}
	got := l.p.Acquire(w.now, f)
	for _, a := range got {
		for o := a.First; o <= a.Last; o++ {
			w.check(!w.now.Before(l.until[o]), "S1: two members have a record", o)
			w.check(l.era.finalFrom[o] == 0 || l.epoch < l.era.finalFrom[o], "S3: a finished record is delivered", o)
			w.check(a.Count == l.count[o]+1 && a.Count <= w.settings.Limit, "S2: a delivery has the wrong count", o)
			if l.count[o], l.holder[o], l.until[o] = a.Count, name, w.now.Add(w.settings.Lock); a.Count == w.settings.Limit {
				l.era.givenUp[o] = true // unless it is accepted now
				w.reached["last delivery"]++
			}
		}
	}
	return got
}

func (l *leader) acknowledge(name string, said []machine.Answer, done func(ok bool)) {
	w := l.w
	var acks []sharepartition.Acknowledgement
	for _, a := range said {
		acks = append(acks, sharepartition.Acknowledgement{Span: sharepartition.Span{First: a.First, Last: a.Last}, Kinds: []int8{int8(a.Kind)}})
	}
	w.check(sharepartition.Check(acks, said[0].Kind == machine.Renew) == errcode.None, "a member sends malformed answers", said[0].First)
	write, code := l.p.Acknowledge(w.now, name, acks)
	if code != errcode.None {
		w.reached["late answer"]++
		done(false)
		return
	}
	for _, a := range said {
		for o := max(a.First, l.p.Start()); o <= a.Last; o++ {
			w.check(l.holder[o] == name, "S1: the answer of another member counts", o)
			switch a.Kind {
			case machine.Accept:
				l.era.accepted[o] = true
			case machine.Reject:
				l.era.givenUp[o] = true
			case machine.Renew:
				l.until[o] = w.now.Add(w.settings.Lock)
				w.reached["renewal"]++
			}
		}
	}
	l.write(write, done)
}

func (l *leader) expire() {
	now := l.w.now
	if l.w.plantedBug == "early timer" {
		now = now.Add(time.Second)
	}
	if l.p != nil && !l.p.Deadline().IsZero() && !now.Before(l.p.Deadline()) {
		writes, dead := l.p.Expire(now)
		for _, write := range writes {
			l.write(write, func(bool) {})
		}
		l.bury(dead)
	}
}

// write sends a change to the coordinator. The leader may give up on it, and it may arrive all the same.
func (l *leader) write(change *sharepartition.Write, done func(ok bool)) {
	w := l.w
	if change == nil {
		done(true)
		return
	}
	reply := func(code errcode.Code) { w.send(func() { l.written(change, code); done(code == errcode.None) }) }
	if w.trouble(10) {
		reply(errcode.RequestTimedOut)
		if reply = func(errcode.Code) {}; w.trouble(2) {
			return
		}
	}
	w.send(func() {
		req := share.Write{Key: key, StateEpoch: l.era.epoch, LeaderEpoch: l.epoch, Start: change.Start, Complete: change.Complete, Batches: change.Batches}
		if w.plantedBug == "writes borrow the newest epoch" {
			req.LeaderEpoch = w.leader().epoch
		}
		code := w.submit(req).(share.Outcome).Code
		w.check(code != errcode.None || l.era == w.era && l.epoch == w.era.leaderEpoch, "S5: an old leader may write", change.Start)
		w.reached[code.Name()]++
		reply(code)
	})
}

func (l *leader) written(change *sharepartition.Write, code errcode.Code) {
	for _, b := range change.Batches {
		for o := b.First; o <= b.Last && code == errcode.None; o++ {
			if l.era.count[o] = max(l.era.count[o], b.Count); b.State != share.Available && l.era.finalFrom[o] == 0 {
				l.era.finalFrom[o] = l.epoch
			}
			if change.ID != 0 { // the holder has given it back
				l.holder[o], l.until[o] = "", time.Time{}
			}
		}
	}
	if code == errcode.FencedLeaderEpoch || code == errcode.FencedStateEpoch {
		l.p, l.fenced = nil, true
	}
	if l.p != nil {
		l.bury(l.p.Written(change, code == errcode.None))
		l.w.passed(l.era, &l.start, l.p.Start())
	}
}

func (l *leader) bury(dead []sharepartition.DeadLetter) {
	for _, d := range dead {
		l.w.send(func() {
			if l.p == nil {
				return
			}
			for o := d.First; o <= d.Last; o++ {
				l.era.lettered[o] = l.w.plantedBug != "dead letters are skipped"
			}
			l.w.reached["dead letter"]++
			l.write(l.p.DeadLetterWritten(d), func(bool) {})
		})
	}
}
