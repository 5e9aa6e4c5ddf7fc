package replica

import (
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/replica/machine"
	"github.com/ottla-kafka/ottla/wire/message"
)

// Send sends a request to another broker. It calls done once, with the response or an error, on a goroutine that may
// block on disk I/O. The response is valid until done returns.
type Send func(to int32, req message.Request, timeout time.Duration, done func(message.Response, error))

// Fetcher replicates partitions from one leader. It is the driver of machine.Fetcher, and is safe for concurrent use.
// It has no goroutine of its own: the goroutine that delivers a response, a timer or new metadata takes stepLock, steps
// the machine and writes to the logs. The next request is sent after the lock is released.
type Fetcher struct {
	o    *Options
	send Send

	stepLock chan struct{} // held during a step, including its disk I/O
	m        *machine.Fetcher
	parts    map[machine.Key]*Partition
	timer    *time.Timer
	closed   bool

	mu    sync.Mutex               // guards moved; may be taken under stepLock
	moved map[machine.Key]struct{} // logs whose start has moved since the last step
}

// NewFetcher returns a fetcher for the partitions of one leader. It is idle until Follow adds some. Close stops it.
func NewFetcher(o *Options, leader int32, send Send) *Fetcher {
	return &Fetcher{o: o, send: send, stepLock: make(chan struct{}, 1), m: machine.NewFetcher(&o.Machine, leader), parts: map[machine.Key]*Partition{}}
}

// Follow starts to fetch partitions, or continues in their new leader epochs. Make them followers first.
func (f *Fetcher) Follow(now time.Time, parts ...*Partition) {
	f.step(now, func() machine.FetcherEffects {
		copies := make([]machine.Copy, len(parts))
		for i, p := range parts {
			f.parts[p.Key] = p
			p.fetcher.Store(f)
			copies[i] = machine.Copy{Key: p.Key, TopicName: p.Topic, LeaderEpoch: p.Registration().LeaderEpoch, Log: p.Log}
		}
		return f.m.Add(now, copies...)
	})
}

// Leave stops fetching partitions. After it returns, the fetcher does not write to their logs.
func (f *Fetcher) Leave(now time.Time, parts ...*Partition) {
	f.step(now, func() machine.FetcherEffects {
		keys := make([]machine.Key, len(parts))
		for i, p := range parts {
			keys[i] = p.Key
			delete(f.parts, p.Key)
			p.fetcher.CompareAndSwap(f, nil)
		}
		return f.m.Remove(now, keys...)
	})
}

// Close stops the fetcher. After it returns, the fetcher writes to no log, and ignores a response that is in flight.
func (f *Fetcher) Close() {
	f.stepLock <- struct{}{}
	f.closed = true
	if f.timer != nil {
		f.timer.Stop()
	}
	<-f.stepLock
}

// step passes an event to the machine, and applies the resulting FetcherEffects in order.
func (f *Fetcher) step(now time.Time, event func() machine.FetcherEffects) {
	f.stepLock <- struct{}{}
	if f.closed {
		<-f.stepLock
		return
	}
	f.takeMoved()
	var call *machine.Call
	for e := event(); ; e = f.m.Written(now, e.Writes) {
		for _, note := range e.Notes {
			f.o.Logger.Info("replica fetcher: " + note)
		}
		if e.Call != nil {
			call = e.Call
		}
		if len(e.Writes) == 0 {
			break
		}
		for i := range e.Writes {
			if p := f.parts[e.Writes[i].Key]; p != nil {
				p.follow(now, &e.Writes[i])
			}
			if n := len(e.Writes[i].Records); n > 0 && f.o.Copied != nil {
				f.o.Copied(e.Writes[i].Key, n)
			}
		}
		f.syncLogStarts(e.Writes)
	}
	f.arm(now)
	<-f.stepLock
	if call != nil {
		f.call(call)
	}
}

// noteMoved makes the next Fetch report a log's new start offset. Retention may call it at any time.
func (f *Fetcher) noteMoved(k machine.Key) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.moved == nil {
		f.moved = make(map[machine.Key]struct{})
	}
	f.moved[k] = struct{}{}
}

func (f *Fetcher) takeMoved() {
	f.mu.Lock()
	moved := f.moved
	f.moved = nil
	f.mu.Unlock()
	for k := range moved {
		f.m.Moved(k)
	}
}

// arm sets the timer for the machine's deadline; Close stops it.
func (f *Fetcher) arm(now time.Time) {
	at := f.m.Deadline()
	switch {
	case at.IsZero():
		if f.timer != nil {
			f.timer.Stop()
		}
	case f.timer == nil:
		f.timer = time.AfterFunc(at.Sub(now), func() {
			now := time.Now()
			f.step(now, func() machine.FetcherEffects { return f.m.Woke(now) })
		})
	default:
		f.timer.Reset(at.Sub(now))
	}
}

func (f *Fetcher) call(c *machine.Call) {
	f.send(c.To, c.Request, c.Timeout, func(resp message.Response, err error) {
		now := time.Now()
		f.step(now, func() machine.FetcherEffects {
			if err != nil {
				return f.m.Failed(now, c.ID)
			}
			return f.m.Responded(now, c.ID, resp)
		})
	})
}
