package journal

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client/seam/wait"
)

// With ConnectInBackground, a process stays in service while it cannot reach Kafka. Its rows would then block the same
// keys in all other processes. So it continues with a new member, and leaves the old one to the others, as if it had
// died. With OneSender it does the same, because its rows would block the host, and so all keys.
//
// Only the holder of the journal's oldest row does so. A newer row blocks nothing yet that could be sent otherwise. And
// while no process reaches Kafka, the oldest row stays where it is, so the number of members does not grow.

// errHandedOver ends a sender whose rows this process has left to the others.
var errHandedOver = errors.New("this process cannot send, and has left its rows to the others")

// maxStall is how long a process that connects to all brokers keeps an adopted member without progress. It may lack a
// right that others have. The timeouts of a transaction are shorter, so their errors are reported first.
const maxStall = 5 * time.Minute

// handOverWhenStalled watches the process's own member.
func (j *Journal) handOverWhenStalled() {
	for wait.Sleep(j.life, j.cfg.step()) == nil {
		own := j.current()
		if own.stalled() < j.cfg.valid() {
			continue
		}
		due, err := j.blocksOthers(own)
		if err == nil && due {
			err = j.handOver(own)
		}
		j.failed("leave rows to other processes", err)
	}
}

// blocksOthers reports whether the sender has the journal's oldest row, and another process could send it.
func (j *Journal) blocksOthers(s *sender) (bool, error) {
	all, err := j.db.members(j.life, j.name)
	if err != nil || !slices.ContainsFunc(all, j.runsElsewhere) {
		return false, err
	}
	own, err := j.db.first(j.life, j.name, s.number)
	if err != nil || own == 0 {
		return false, err
	}
	for _, o := range all {
		if o.released || o.number == s.number {
			continue
		}
		first, err := j.db.first(j.life, j.name, o.number)
		if err != nil || (first != 0 && first < own) {
			return false, err
		}
	}
	return true, nil
}

func (j *Journal) runsElsewhere(o memberLease) bool {
	return !o.released && !o.expired && o.holder != j.holder
}

// handOver replaces the process's own member. No call has to wait or fails for it.
func (j *Journal) handOver(old *sender) error {
	next, err := j.takeMember(j.life)
	if err != nil {
		return err
	}
	j.mu.Lock()
	j.extra[next] = true
	j.mu.Unlock()

	// Above READ COMMITTED, a transaction that is open now cannot see the new member.
	_ = wait.Sleep(j.life, j.cfg.step())

	left := next
	if old.stalled() >= j.cfg.valid() && j.replace(old, next) {
		j.log.Info("kafka journal: this process cannot send, and leaves its rows to the others",
			"name", j.name, "member", old.number)
		left = old
	}
	left.stop(errHandedOver)
	left.work.Wait()
	j.work.Go(func() { j.follow(left) }) // ends with j.life at the latest
	return left.giveBack(j.life)
}

// replace makes next the process's own sender, unless one of the two has ended meanwhile.
func (j *Journal) replace(old, next *sender) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	if old.life.Err() != nil || next.life.Err() != nil {
		return false
	}
	delete(j.extra, next)
	j.extra[old] = true
	j.own = next
	j.gaveUp = time.Now()
	return true
}

// follow watches others send the rows of a member that was handed over, for the calls that wait for them.
func (j *Journal) follow(s *sender) {
	s.mu.Lock()
	s.q.forget()
	s.trouble = nil
	s.mu.Unlock()

	for !s.idle() {
		if wait.Sleep(j.life, j.cfg.step()/4) != nil {
			return
		}
		s.mu.Lock()
		upTo := min(s.q.top, s.q.safe()) // before the query, which must see all rows up to it
		s.mu.Unlock()
		first, err := j.db.first(j.life, j.name, s.number)
		if j.failed("look for sent rows", err) {
			continue
		}
		if first != 0 {
			upTo = min(upTo, first-1)
		}
		s.arrived(upTo)
	}

	j.mu.Lock()
	defer j.mu.Unlock()
	delete(j.extra, s)
}

// mayAdopt reports whether this process should take the members of others. It may wait for a broker.
func (j *Journal) mayAdopt() bool {
	if !j.cfg.givesWay() {
		return true
	}
	select {
	case <-j.current().begun:
	default: // it may reach a bootstrap server, and no other broker
		return false
	}

	j.mu.Lock()
	gaveUp := j.gaveUp
	j.mu.Unlock()
	rested := time.Since(gaveUp) > j.cfg.Lease // the others get the first chance
	return rested && !j.kafka.cutOff() && j.kafka.reach(j.life) == nil
}

// stopWhenCutOff ends the sender of an adopted member if another process is more likely to succeed. A broker that is
// only slow is no reason: the next process would start from the beginning.
func (s *sender) stopWhenCutOff() {
	j := s.j
	for wait.Sleep(s.life, j.cfg.step()) == nil {
		stalled := s.stalled()
		if stalled < j.cfg.valid() {
			continue
		}
		if stalled < maxStall && !j.kafka.cutOff() && s.reachesBroker() {
			continue
		}
		all, err := j.db.members(s.life, j.name)
		if err != nil || !slices.ContainsFunc(all, j.runsElsewhere) {
			continue
		}
		j.mu.Lock()
		j.gaveUp = time.Now()
		j.mu.Unlock()
		s.stop(errHandedOver)
	}
}

// reachesBroker reports whether a broker responds within the client's request timeout.
func (s *sender) reachesBroker() bool {
	ctx, cancel := context.WithTimeout(s.life, s.j.cfg.producer().RequestTimeout)
	defer cancel()
	return s.j.kafka.reach(ctx) == nil
}

// stalled returns how long the sender has been waiting for Kafka without progress.
func (s *sender) stalled() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.trying.IsZero() {
		return 0
	}
	return time.Since(s.trying)
}

// beginTrying notes that the sender waits for Kafka. The time counts across failed attempts, until endTrying.
func (s *sender) beginTrying() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.trying.IsZero() {
		s.trying = time.Now()
	}
}

// endTrying notes that Kafka has committed, or that the sender has nothing for it.
func (s *sender) endTrying() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.trying = time.Time{}
}
