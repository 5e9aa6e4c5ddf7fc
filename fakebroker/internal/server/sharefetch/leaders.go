package sharefetch

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/channel"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/async"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/cluster"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/replicas"
	"github.com/ottla-kafka/ottla/fakebroker/internal/share"
	"github.com/ottla-kafka/ottla/fakebroker/internal/sharepartition"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// A Manager holds the share sessions, and the share partitions that this broker leads. A group's first fetch loads a
// share partition, and the end of its last session here unloads it. So a reset of the start offset, which needs an
// empty group, takes effect at the next fetch.
//
//	ShareFetch, ShareAcknowledge ──► shareSession ──► shareLeader ──Write──► share coordinator
//	                                                     │   ▲                     │
//	                                                     │   └──────Written────────┘
//	                                                     └──wakeFetches──► delayed fetches
type Manager struct {
	opts     Options
	meta     *cluster.Metadata
	replicas *replicas.Manager
	log      *slog.Logger

	mu       sync.Mutex
	leaders  map[share.Key]*shareLeader
	sessions map[shareMember]*shareSession
	lost     []lostLetter // the last maxLostLetters

	lettersWritten, lettersLost atomic.Int64
}

// Options configure a Manager.
type Options struct {
	Metadata   *cluster.Metadata
	Replicas   *replicas.Manager
	Persister  Persister
	Brokers    *cluster.Brokers    // for dead letters whose partition another broker leads
	Controller *channel.Controller // creates dead letter topics
	Tasks      *async.Tasks
	Logger     *slog.Logger
}

// A Persister stores the state of share partitions: the share coordinators, on whichever broker they run.
type Persister interface {
	// Submit sends a request of package share. It calls done once, on any goroutine, when the result is committed.
	Submit(key share.Key, body any, done func(any, errcode.Code))
}

// New returns a manager without sessions.
func New(o Options) *Manager {
	return &Manager{opts: o, meta: o.Metadata, replicas: o.Replicas, log: o.Logger,
		leaders: make(map[share.Key]*shareLeader), sessions: make(map[shareMember]*shareSession)}
}

// A shareLeader is one share partition at its leader: one topic partition for one share group. Nothing waits while mu
// is held.
type shareLeader struct {
	all   *Manager
	key   share.Key
	p     *replicas.Partition
	epoch int32 // leader epoch

	life              context.Context // ends when it is unloaded
	cancel            context.CancelFunc
	deadLetterWriters atomic.Int32 // goroutines that write dead letters
	recordSize        atomic.Int64 // average bytes per record in the last read; 0 before the first

	mu         sync.Mutex
	state      *sharepartition.Partition // nil until it is loaded
	stateEpoch int32
	failed     errcode.Code // why loading failed
	loading    bool
	waiting    []func() // called when loading ends
	changes    int64    // incremented whenever records may have become available
	timer      *time.Timer
	gone       bool
}

// leaderFor returns the share partition for the current leader epoch of p. It may still have to be loaded.
func (s *Manager) leaderFor(key share.Key, p *replicas.Partition) *shareLeader {
	epoch := p.Replica.Registration().LeaderEpoch
	s.mu.Lock()
	l := s.leaders[key]
	if l != nil && l.p == p && l.epoch == epoch {
		s.mu.Unlock()
		return l
	}
	next := &shareLeader{all: s, key: key, p: p, epoch: epoch}
	next.life, next.cancel = context.WithCancel(context.Background())
	s.leaders[key] = next
	s.mu.Unlock()
	if l != nil {
		l.end()
	}
	return next
}

// ofGroup returns the share partitions of a group, sorted. s.mu is held.
func (s *Manager) ofGroup(group string) (all []*shareLeader) {
	for key, l := range s.leaders {
		if key.Group == group {
			all = append(all, l)
		}
	}
	slices.SortFunc(all, func(a, b *shareLeader) int {
		return cmp.Or(a.key.Topic.Compare(b.key.Topic), cmp.Compare(a.key.Partition, b.key.Partition))
	})
	return all
}

// forget unloads a share partition that was fenced, or whose leadership has moved.
func (s *Manager) forget(l *shareLeader) {
	s.mu.Lock()
	if s.leaders[l.key] == l {
		delete(s.leaders, l.key)
	}
	s.mu.Unlock()
	l.end()
}

// DropLostPartitions unloads the share partitions that this broker no longer leads. Call it after the replicas have
// applied an image.
func (s *Manager) DropLostPartitions() {
	var lost []*shareLeader
	s.mu.Lock()
	for _, l := range s.leaders {
		if l.p.MayRead(l.epoch, true) != errcode.None {
			lost = append(lost, l)
		}
	}
	s.mu.Unlock()
	for _, l := range lost {
		s.forget(l)
	}
}

// Close unloads all share partitions and stops their timers.
func (s *Manager) Close() {
	s.mu.Lock()
	all := s.leaders
	s.leaders = make(map[share.Key]*shareLeader)
	s.mu.Unlock()
	for _, l := range all {
		l.end()
	}
}

func (l *shareLeader) end() {
	l.mu.Lock()
	l.gone = true
	l.cancel()
	l.changes++
	if l.timer != nil {
		l.timer.Stop()
	}
	l.mu.Unlock()
	l.all.replicas.Wake(l.p.Replica)
}

// load reads the state from the share coordinator, unless it is loaded already. It calls then afterwards, on any
// goroutine, even if loading fails.
func (l *shareLeader) load(then func()) {
	l.mu.Lock()
	if l.state != nil || l.gone {
		l.mu.Unlock()
		then()
		return
	}
	l.waiting = append(l.waiting, then)
	begin := !l.loading
	l.loading = true
	l.mu.Unlock()
	if !begin {
		return
	}
	l.all.opts.Persister.Submit(l.key, share.Read{Key: l.key, LeaderEpoch: l.epoch}, func(result any, code errcode.Code) {
		s, _ := result.(share.State)
		if code == errcode.None {
			code = s.Code
		}
		if code != errcode.None || !l.spawn(func() { l.loaded(s, code) }) { // loaded may read the log
			l.loaded(share.State{}, cmp.Or(code, errcode.NotLeaderOrFollower))
		}
	})
}

func (l *shareLeader) loaded(s share.State, code errcode.Code) {
	settings := l.all.shareSettings(l.key.Group)
	start := s.Start
	if code == errcode.None && start < 0 {
		start, code = shareStart(l.p, settings, time.Now())
	}
	var dead []sharepartition.DeadLetter
	l.mu.Lock()
	l.failed = code
	if code == errcode.None {
		l.state, dead = sharepartition.New(settings.Settings, start, s.Batches)
		l.stateEpoch = s.StateEpoch
	}
	l.loading = false
	waiting := l.waiting
	l.waiting = nil
	l.mu.Unlock()
	l.writeDeadLetters(dead)
	for _, then := range waiting {
		then()
	}
}

// shareStart returns the start offset of a group that has not read the partition before, by share.auto.offset.reset.
func shareStart(p *replicas.Partition, s shareSettings, now time.Time) (int64, errcode.Code) {
	timestamp := int64(replicas.LatestTimestamp)
	if s.reset == "earliest" {
		timestamp = replicas.EarliestTimestamp
	}
	if text, ok := strings.CutPrefix(s.reset, "by_duration:"); ok {
		timestamp = now.Add(-isoDuration(text)).UnixMilli()
	}
	found, err := p.OffsetFor(timestamp, s.bound)
	if err == nil && found.Offset < 0 {
		found, err = p.OffsetFor(replicas.LatestTimestamp, s.bound) // no record is that recent
	}
	if err != nil {
		return 0, errcode.KafkaStorageError
	}
	return found.Offset, errcode.None
}

// withState calls f with the state under the lock, after applying the group's current configs. It returns false without
// calling f if the state is not loaded.
func (l *shareLeader) withState(f func(*sharepartition.Partition)) bool {
	settings := l.all.shareSettings(l.key.Group)
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.state == nil || l.gone {
		return false
	}
	l.state.Settings = settings.Settings
	f(l.state)
	l.resetTimer()
	return true
}

// resetTimer sets the timer to the next expiry of an acquisition lock.
func (l *shareLeader) resetTimer() {
	next := l.state.Deadline()
	switch {
	case next.IsZero():
		if l.timer != nil {
			l.timer.Stop()
		}
	case l.timer == nil:
		l.timer = time.AfterFunc(time.Until(next), func() { l.expire(time.Now()) }) // end stops it
	default:
		l.timer.Reset(time.Until(next))
	}
}

func (l *shareLeader) expire(now time.Time) {
	var writes []*sharepartition.Write
	var dead []sharepartition.DeadLetter
	l.withState(func(s *sharepartition.Partition) { writes, dead = s.Expire(now) })
	for _, w := range writes {
		l.write(w, func(errcode.Code) {})
	}
	l.writeDeadLetters(dead)
	if len(writes) > 0 {
		l.wakeFetches()
	}
}

// wakeFetches wakes the delayed fetches of this share partition, because records may have become available.
func (l *shareLeader) wakeFetches() {
	l.mu.Lock()
	l.changes++
	l.mu.Unlock()
	l.all.replicas.Wake(l.p.Replica)
}

// write stores a change with the share coordinator, applies the outcome to the state, and calls done. For a nil w it
// only calls done.
func (l *shareLeader) write(w *sharepartition.Write, done func(errcode.Code)) {
	if w == nil {
		done(errcode.None)
		return
	}
	l.mu.Lock()
	stateEpoch := l.stateEpoch
	l.mu.Unlock()
	body := share.Write{Key: l.key, StateEpoch: stateEpoch, LeaderEpoch: l.epoch, Start: w.Start, Complete: w.Complete,
		Batches: w.Batches}
	l.all.opts.Persister.Submit(l.key, body, func(result any, code errcode.Code) {
		if o, ok := result.(share.Outcome); ok {
			code = o.Code
		}
		var dead []sharepartition.DeadLetter
		l.withState(func(s *sharepartition.Partition) { dead = s.Written(w, code == errcode.None) })
		l.writeDeadLetters(dead)
		if code == errcode.FencedStateEpoch || code == errcode.FencedLeaderEpoch {
			l.all.forget(l) // the start offset was reset, or the leader has changed; the next fetch reloads
		} else {
			l.wakeFetches()
		}
		done(shareWriteCode(code))
	})
}

// shareWriteCode translates a share coordinator's error code for the client.
func shareWriteCode(code errcode.Code) errcode.Code {
	switch code {
	case errcode.None, errcode.GroupIdNotFound, errcode.UnknownTopicOrPartition:
		return code
	case errcode.NotCoordinator, errcode.CoordinatorNotAvailable, errcode.CoordinatorLoadInProgress:
		return errcode.CoordinatorNotAvailable
	case errcode.FencedLeaderEpoch, errcode.FencedStateEpoch:
		return errcode.NotLeaderOrFollower
	}
	return errcode.UnknownServerError
}
