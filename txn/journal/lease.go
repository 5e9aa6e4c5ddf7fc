package journal

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client/seam/wait"
)

// join gives the process a member of its own.
func (j *Journal) join(ctx context.Context) (*sender, error) {
	s, err := j.takeMember(ctx)
	if err != nil {
		return nil, err
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	j.own = s
	j.changed.Notify()
	return s, nil
}

// takeMember takes a released member, or creates a new one.
func (j *Journal) takeMember(ctx context.Context) (*sender, error) {
	for {
		all, err := j.db.members(ctx, j.name)
		if err != nil {
			return nil, err
		}
		m := member{name: j.name, number: 1, generation: 1}
		for _, o := range all {
			if o.released {
				m.number, m.generation = o.number, o.generation+1
				break
			}
			m.number = max(m.number, o.number+1)
		}
		top, ok, err := j.db.take(ctx, m, j.holder, j.cfg.valid())
		if err != nil {
			return nil, err
		}
		if !ok { // another process was faster
			continue
		}
		s := j.newSender(m, top, false)
		context.AfterFunc(s.life, func() { poke(j.memberLost) })
		if j.cfg.background {
			s.skipIfEmpty(ctx, top)
		}
		return s, nil
	}
}

// skipIfEmpty lets a new sender be idle without a session, so that Close need not wait for Kafka.
func (s *sender) skipIfEmpty(ctx context.Context, top int64) {
	if first, err := s.j.db.first(ctx, s.name, s.number); err == nil && first == 0 {
		s.arrived(top)
	}
}

// newHolder returns this process's host and pid, for Health. A random text follows, by which Commit recognizes the
// journal's database.
func newHolder() string {
	host, _ := os.Hostname()
	return fmt.Sprintf("%s pid %d%s%.12s", host, os.Getpid(), holderSeparator, rand.Text())
}

const holderSeparator = " #"

// renewLeases renews the leases of all members that this process holds, and joins again when it has lost its own.
func (j *Journal) renewLeases() {
	t := time.NewTicker(j.cfg.step())
	defer t.Stop()
	for {
		select {
		case <-t.C:
		case <-j.memberLost:
		case <-j.life.Done():
			return
		}
		for _, s := range j.senders() {
			if s.life.Err() != nil {
				continue
			}
			if ok, err := j.db.renew(j.life, s.member, j.cfg.valid()); !j.failed("renew the lease", err) && !ok {
				s.stop(errLost)
			}
		}
		lost := j.current()
		if lost.life.Err() == nil || j.life.Err() != nil || lost != j.current() { // the last: it was handed over
			continue
		}
		j.log.Info("kafka journal: this process did not renew its lease in time, and joins again", "name", j.name, "member", lost.number, "lease", j.cfg.Lease)
		if _, err := j.join(j.life); j.failed("join again", err) && wait.Sleep(j.life, maxPause) == nil {
			poke(j.memberLost)
		}
	}
}

func (j *Journal) senders() []*sender {
	j.mu.Lock()
	defer j.mu.Unlock()
	all := slices.AppendSeq([]*sender{j.own}, maps.Keys(j.extra))
	for _, s := range j.adopts {
		if s != nil {
			all = append(all, s)
		}
	}
	return all
}

// adopt looks for members whose process has not renewed its lease, and sends what they have left.
func (j *Journal) adopt() {
	t := time.NewTicker(j.cfg.step())
	defer t.Stop()
	for before := map[member]bool{}; ; {
		able := len(before) > 0 && j.mayAdopt() // first, because it may wait
		all, err := j.db.members(j.life, j.name)
		if j.failed("look for dead processes", err) {
			all = nil
		}
		late := map[member]bool{}
		for _, o := range all {
			if o.released || !o.expired || o.member == j.current().member {
				continue
			}
			late[o.member] = true
			if !able || !before[o.member] { // wait for a second check: after a database outage all leases look expired
				continue
			}
			j.mu.Lock()
			_, known := j.adopts[o.number]
			if !known {
				j.adopts[o.number] = nil
			}
			j.mu.Unlock()
			if !known {
				j.work.Go(func() { j.finish(o) }) // concurrently, because their rows may wait for each other
			}
		}
		before = late
		select {
		case <-t.C:
		case <-j.life.Done():
			return
		}
	}
}

// finish takes over a dead process's member, sends its rows, and releases it.
func (j *Journal) finish(o memberLease) {
	defer func() {
		j.mu.Lock()
		delete(j.adopts, o.number)
		j.mu.Unlock()
	}()
	m := o.member
	m.generation++
	top, ok, err := j.db.take(j.life, m, j.holder, j.cfg.valid())
	if j.failed("take over from a dead process", err) || !ok {
		return
	}
	if first, err := j.db.first(j.life, j.name, m.number); err == nil && first == 0 {
		_ = j.db.release(j.life, m, false)
		return
	}
	j.log.Info("kafka journal: sending what another process has left", "name", j.name, "member", m.number, "holder", o.holder)
	s := j.newSender(m, top, true)
	j.mu.Lock()
	j.adopts[m.number] = s
	j.mu.Unlock()
	s.work.Wait()
	_ = s.giveBack(j.life)
}

// giveBack clears the rows that are sent, and releases the member. Rows that are not sent are left to others.
func (s *sender) giveBack(ctx context.Context) error {
	s.mu.Lock()
	sent, idle := s.q.sent, s.q.idle()
	s.mu.Unlock()
	if errors.Is(context.Cause(s.life), errLost) {
		return nil
	}
	if err := s.j.db.clear(ctx, s.member, sent); err != nil {
		return err
	}
	return s.j.db.release(ctx, s.member, !idle)
}
