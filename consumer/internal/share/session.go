package share

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/consumer/internal/ahead"
	"github.com/ottla-kafka/ottla/consumer/internal/fetch"
	"github.com/ottla-kafka/ottla/consumer/internal/machine"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/message"
)

// A session fetches records from one broker and sends it the acknowledgements. It has one request in flight at
// most, because each needs the next session epoch. Consumer.mu protects its fields.
type session struct {
	c      *Consumer
	broker int32
	wake   chan struct{} // capacity 1

	parts    []*partition // sorted by topic id and partition
	epoch    int32        // of the next request; 0 begins a session
	over     bool
	fetching bool // a ShareFetch is in flight

	due            time.Time // when to send acknowledgements without a fetch; zero if none wait
	given, settled int64     // acknowledgements queued so far, and those with a result
	rest           time.Time // backoff: no fetch before this time
	empty          int       // fetches in a row without records
	failures       int       // requests in a row that failed

	// Only the session's goroutine uses these.
	window  seam.Window // of the last response
	batches *ahead.List // of the response that is being decoded
	limits  ahead.Limits
}

// A partition is a partition in a session.
type partition struct {
	machine.Loans[acquisitionInfo]
	client.TopicPartition
	id     wire.UUID
	s      *session
	wanted bool             // it is assigned, and this broker leads it
	known  bool             // the broker's session has it
	sent   []machine.Answer // acknowledgements in the request in flight
	newest int64            // the highest offset that a reader has taken

	deliveredAt time.Time // when a fetch last acquired records

	failure error     // of its last fetch
	failing time.Time // since when its fetches have failed
}

// noteFetch records the result of a fetch.
func (p *partition) noteFetch(sent time.Time, err error) {
	if p.failure == nil {
		p.failing = sent
	}
	p.failure = err
}

// ackLinger is how long acknowledgements wait for more of them, or for a fetch that can carry them.
const ackLinger = 5 * time.Millisecond

func (s *session) find(id wire.UUID, index int32) (int, bool) {
	return slices.BinarySearchFunc(s.parts, index, func(p *partition, index int32) int {
		return cmp.Or(p.id.Compare(id), cmp.Compare(p.Partition, index))
	})
}

// part returns the session's state of a partition, and creates it if necessary.
func (s *session) part(id wire.UUID, tp client.TopicPartition) *partition {
	i, found := s.find(id, tp.Partition)
	if !found {
		s.parts = slices.Insert(s.parts, i, &partition{TopicPartition: tp, id: id, s: s})
	}
	return s.parts[i]
}

func (s *session) hasPartitions() bool {
	return slices.ContainsFunc(s.parts, func(p *partition) bool { return p.wanted })
}

func (s *session) wakeUp() {
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

// scheduleAck counts a new acknowledgement, and makes sure that it is sent within ackLinger.
func (s *session) scheduleAck(now time.Time, kind machine.AnswerKind) {
	s.given++
	if s.due.IsZero() || kind == machine.Renew {
		s.due = now.Add(ackLinger)
		s.wakeUp()
	}
}

// run is the session's goroutine.
func (s *session) run() {
	c := s.c
	timer := time.NewTimer(time.Hour)
	defer timer.Stop()
	c.mu.Lock()
	defer c.mu.Unlock()
	for c.ctx.Err() == nil && !(c.ending && s.epoch == 0) {
		req, wait := s.next(time.Now())
		covered := s.settled
		if s.due.IsZero() {
			covered = s.given
		}
		if req != nil {
			s.fetching = req.Key() == wire.KeyShareFetch
			c.mu.Unlock()
			s.exchange(req)
			c.mu.Lock()
			s.fetching = false
			if c.closing {
				c.changed.Notify()
			}
		} else if covered == s.settled {
			timer.Reset(wait)
			s.sleep(timer)
		}
		if covered > s.settled {
			s.settled = covered
			c.changed.Notify()
		}
	}
	s.over = true
	s.reset(fetch.ErrClosed)
}

// sleep releases c.mu until there may be something to send.
func (s *session) sleep(timer *time.Timer) {
	s.c.idleSessions++
	s.c.mu.Unlock()
	select {
	case <-s.wake:
	case <-timer.C:
	case <-s.c.ctx.Done():
	}
	s.c.mu.Lock()
	s.c.idleSessions--
}

// next returns the request to send now, or nil and the longest time to wait.
func (s *session) next(now time.Time) (message.Request, time.Duration) {
	c := s.c
	if c.ending {
		s.gather((*partition).Answers)
		return s.acknowledge(-1, false), 0
	}

	if s.gather((*partition).Renewals) {
		return s.acknowledge(s.epoch, true), 0
	}
	fast := c.pace.Fast(now)
	maxRecords := c.fetchCount()
	wait := time.Hour
	if !s.hasPartitions() {
		maxRecords = 0
	} else if now.Before(s.rest) {
		maxRecords, wait = 0, s.rest.Sub(now)
	}

	if maxRecords == 0 && now.Before(s.due) {
		return nil, min(wait, s.due.Sub(now))
	}
	s.due = time.Time{}
	hasAcks := s.gather((*partition).Answers)
	s.parts = slices.DeleteFunc(s.parts, func(p *partition) bool {
		return !p.wanted && !p.known && p.Len()+len(p.sent) == 0
	})
	switch {
	case maxRecords > 0:
		return s.fetch(maxRecords, fast, hasAcks), 0
	case hasAcks:
		return s.acknowledge(s.epoch, false), 0
	}
	return nil, wait
}

// gather moves each partition's acknowledgements or renewals into its sent list, and reports whether there are any.
func (s *session) gather(of func(*partition) []machine.Answer) (some bool) {
	for _, p := range s.parts {
		p.sent = of(p)
		some = some || len(p.sent) > 0
	}
	return some
}

// reset ends the share session. Its acquired records are lost, and its pending acknowledgements fail. The next fetch
// opens a new session.
func (s *session) reset(err error) {
	cause := err
	if err != fetch.ErrClosed {
		cause = lockLost{fmt.Errorf("the session with broker %d has ended: %w", s.broker, err)}
	}
	for _, p := range s.parts {
		s.c.unconfirmed(p, append(p.sent, p.Answers()...), cause)
		p.sent, p.known = nil, false
		for l := range p.All {
			s.c.lose(l, cause)
		}
	}
	s.epoch = 0
	s.due = time.Time{}
	s.settled = s.given
	s.c.changed.Notify()
}
