package machine

import (
	"fmt"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/message"
)

// Key names a partition.
type Key struct {
	Topic wire.UUID
	Index int32
}

// Copy is a partition that a Fetcher copies.
type Copy struct {
	Key
	TopicName   string // ListOffsets has no topic ids
	LeaderEpoch int32
	Log         Log
}

// copying is a partition and how far it is.
//
//	            records, or a watermark: Write
//	        ┌───────────────────────────────────┐
//	        ▼                                   │
//	Add ► fetching ──diverging epoch: Write─────┤
//	        │ ▲                                 │
//	        │ └── ListOffsets: start over ◄── lost ◄── OFFSET_OUT_OF_RANGE
//	        │
//	        └──FENCED_LEADER_EPOCH──► fenced ── Add with a newer epoch ──► fetching
//
// After any other error it rests: see Options.pause.
type copying struct {
	Copy
	phase     phase
	restUntil time.Time
	fails     int  // errors in a row
	lagging   bool // it has not reached the leader's high watermark yet

	end       int64 // of its log
	lastEpoch int32 // of its last record
	leaderEnd int64 // lost: the leader's log end; -1 until ListOffsets has said it

	member  bool // of the fetch session
	asked   message.FetchRequestFetchPartition
	turn    uint64 // who had records last is last: each gets its share of a small answer
	pending bool   // in Fetcher.pending
}

type phase int8

const (
	fetching phase = iota
	lost           // the leader's log does not have its offset
	fenced         // the leader is in a newer epoch: the metadata says soon which
	removed
)

// Fetcher copies partitions from one leader, as Apache Kafka's ReplicaFetcherThread does: one request at a time for all of them.
// It must not be used from two goroutines at a time. Add and Remove may come while the driver writes; the next request leaves after
// Written.
type Fetcher struct {
	o      *Options
	leader int32

	byKey   map[Key]*copying
	pending []*copying // those that the next request has to look at; the session has all others as they are
	turns   uint64
	session session
	call    *Call
	calls   uint64
	writing bool // the driver has Writes
	rest    time.Time
	fails   int // calls without an answer, in a row
	now     time.Time
	wake    time.Time
	out     FetcherEffects
}

// FetcherEffects are what a Fetcher wants to be done, in the order of the fields.
type FetcherEffects struct {
	// Writes change logs. Carry out all of them, then call Written.
	Writes []Write
	// Call is a request to the leader. Its outcome comes by Answered or Failed.
	Call *Call
	// Notes are lines for the broker's log.
	Notes []string
}

// Call is a request to the leader.
type Call struct {
	ID      uint64
	To      int32
	Request message.Request
	Timeout time.Duration
}

// Write changes one log, in the order of the fields. The driver leaves it out if the partition does not follow in LeaderEpoch any
// more. It looks while the role cannot change.
type Write struct {
	Key
	LeaderEpoch int32

	Cut       Cut
	Offset    int64  // of the cut
	Records   []byte // whole batches for Log.AppendAsFollower; they belong to the answer
	LogStart  int64  // for Log.RaiseLogStart; -1 for none
	Watermark int64  // of the leader, for Partition.Replicated; -1 for none

	// Err is what came of it. The driver fills it in.
	Err error
}

// Cut says how a log is truncated before anything is appended.
type Cut int8

// The ways to truncate a log.
const (
	NoCut  Cut = iota
	CutTo      // Log.TruncateTo(Offset)
	CutAll     // Log.TruncateFullyAndStartAt(Offset)
)

// NewFetcher makes a fetcher without partitions.
func NewFetcher(o *Options, leader int32) *Fetcher {
	return &Fetcher{o: o, leader: leader, byKey: map[Key]*copying{}}
}

// Len returns how many partitions there are.
func (f *Fetcher) Len() int { return len(f.byKey) }

// Deadline is when Woke wants to be called; zero for never.
func (f *Fetcher) Deadline() time.Time { return f.wake }

// Woke says that the deadline has passed.
func (f *Fetcher) Woke(now time.Time) FetcherEffects { return f.finish(now) }

// Add begins to copy partitions, at their logs' ends. For one that is there already it takes the new leader epoch. Until the
// leader has compared the last record, nothing is appended: that is the only way a log is truncated. A high watermark is not
// asked.
func (f *Fetcher) Add(now time.Time, parts ...Copy) FetcherEffects {
	for _, p := range parts {
		c := f.byKey[p.Key]
		if c == nil {
			c = &copying{Copy: Copy{Key: p.Key, LeaderEpoch: -1}}
			f.byKey[p.Key] = c
			f.last(c)
		}
		if c.LeaderEpoch == p.LeaderEpoch && c.phase != fenced {
			continue
		}
		c.Copy, c.phase, c.restUntil = p, fetching, time.Time{}
		c.lagging = c.lagging || !c.member // the leader does not tell a member the same high watermark again
		f.touch(c)
		c.measure()
	}
	return f.finish(now)
}

// Remove stops copying partitions. When it returns, no Write for them comes any more; one that the driver is carrying out has to
// end before the partition can begin to lead.
func (f *Fetcher) Remove(now time.Time, keys ...Key) FetcherEffects {
	for _, k := range keys {
		if c := f.byKey[k]; c != nil {
			c.phase = removed
			delete(f.byKey, k)
			if c.member {
				f.session.forget = append(f.session.forget, k)
			}
		}
	}
	f.pending = slices.DeleteFunc(f.pending, func(c *copying) bool { return c.phase == removed })
	return f.finish(now)
}

// Moved says that a log begins at another offset, and not because of a Write. The next request tells the leader.
func (f *Fetcher) Moved(k Key) {
	if c := f.byKey[k]; c != nil {
		f.touch(c)
	}
}

// touch has the next request look at a partition. Whoever changes what a request says of it has to call it.
func (f *Fetcher) touch(c *copying) {
	if !c.pending {
		c.pending, f.pending = true, append(f.pending, c)
	}
}

// last has a partition read after all others.
func (f *Fetcher) last(c *copying) {
	f.turns++
	c.turn = f.turns
}

// Written takes back the Writes, with their errors. A partition with one tries again after replica.fetch.backoff.ms: a disk that
// is full may have room then, and a damaged batch may arrive whole. If the disk has failed, the driver removes the partition.
func (f *Fetcher) Written(now time.Time, writes []Write) FetcherEffects {
	f.writing = false
	for i := range writes {
		w := &writes[i]
		c := f.byKey[w.Key]
		if c == nil {
			continue
		}
		c.measure()
		f.touch(c)
		if w.Err != nil || w.LeaderEpoch != c.LeaderEpoch {
			f.session.lost()
		}
		if w.Err != nil {
			c.restUntil = now.Add(f.o.FetchBackoff)
			f.note("partition %d of %s cannot take what broker %d sent, next try in %s: %v", c.Index, c.TopicName, f.leader, f.o.FetchBackoff, w.Err)
		}
	}
	return f.finish(now)
}

// Failed says that a call has no answer.
func (f *Fetcher) Failed(now time.Time, call uint64) FetcherEffects {
	if f.call != nil && f.call.ID == call {
		f.call = nil
		f.session.lost()
		pause := f.o.pause(&f.fails)
		f.rest = now.Add(pause)
		if pause == f.o.FetchBackoff {
			f.note("no answer from broker %d, next try in %s", f.leader, pause)
		}
	}
	return f.finish(now)
}

// Answered takes the answer to a call. Its bytes are in use until Written.
func (f *Fetcher) Answered(now time.Time, call uint64, resp message.Response) FetcherEffects {
	if f.call == nil || f.call.ID != call {
		return f.finish(now)
	}
	f.call, f.now, f.fails = nil, now, 0
	switch resp := resp.(type) {
	case *message.FetchResponse:
		f.fetched(resp)
	case *message.ListOffsetsResponse:
		f.listed(resp)
	default:
		panic(fmt.Sprintf("replica: answer %T to a fetcher", resp))
	}
	return f.finish(now)
}

// finish sends the next request, unless the driver still writes or the leader still has one.
func (f *Fetcher) finish(now time.Time) FetcherEffects {
	f.now, f.wake = now, time.Time{}
	f.writing = f.writing || len(f.out.Writes) > 0
	if !f.writing && f.call == nil && f.due(f.rest) && !f.list() {
		f.fetch()
	}
	out := f.out
	f.out = FetcherEffects{}
	return out
}

// due tells whether t has come, and otherwise asks for a step then.
func (f *Fetcher) due(t time.Time) bool {
	if !f.now.Before(t) {
		return true
	}
	if f.wake.IsZero() || t.Before(f.wake) {
		f.wake = t
	}
	return false
}

func (f *Fetcher) send(req message.Request) {
	f.calls++
	f.call = &Call{ID: f.calls, To: f.leader, Request: req, Timeout: f.o.FetchTimeout}
	f.out.Call = f.call
}

func (f *Fetcher) write(w Write) { f.out.Writes = append(f.out.Writes, w) }

func (f *Fetcher) note(format string, args ...any) {
	f.out.Notes = append(f.out.Notes, fmt.Sprintf(format, args...))
}

// measure reads from the log where the next fetch begins.
func (c *copying) measure() { c.end, c.lastEpoch = c.Log.LogEndOffset(), c.Log.LatestEpoch() }
