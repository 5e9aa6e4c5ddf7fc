package journal

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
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
	j.own, j.joinErr = s, nil
	j.changed.Notify()
	return s, nil
}

// takeMember starts a sender for this process's own rows.
func (j *Journal) takeMember(ctx context.Context) (*sender, error) {
	began := time.Now()
	m, top, err := j.takeFree(ctx)
	if err != nil {
		return nil, err
	}
	s := j.newSender(m, top)
	s.leased = began
	s.start()
	context.AfterFunc(s.life, func() { poke(j.memberLost) })
	if j.cfg.background {
		s.skipIfEmpty(ctx, top)
	}
	return s, nil
}

// takeFree takes a released member, or creates a new one.
func (j *Journal) takeFree(ctx context.Context) (member, int64, error) {
	for {
		all, err := j.db.members(ctx, j.name)
		if err != nil {
			return member{}, 0, err
		}
		m := member{name: j.name, number: 1, generation: 1, holder: j.holder}
		for _, o := range all {
			if o.released {
				m.number, m.generation = o.number, o.generation+1
				break
			}
			m.number = max(m.number, o.number+1)
		}
		m, top, ok, err := j.take(ctx, m)
		if err != nil || ok { // otherwise another process was faster
			return m, top, err
		}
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

// process returns the holder's host and pid.
func (m member) process() string {
	process, _, _ := strings.Cut(m.holder, holderSeparator)
	return process
}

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
		var renewals sync.WaitGroup // side by side, or their waits for a busy pool would add up
		for _, s := range j.senders() {
			if s.life.Err() == nil {
				renewals.Go(s.renew)
			}
		}
		renewals.Wait()

		lost := j.current()
		if lost.life.Err() == nil || j.life.Err() != nil || lost != j.current() { // the last: it was handed over
			continue
		}
		if err := j.joinAgain(lost.member); err != nil {
			j.cannotJoin(err)
			_ = wait.Sleep(j.life, maxPause)
			poke(j.memberLost)
		}
	}
}

func (s *sender) renew() {
	const work = "renew the lease"
	j := s.j
	defer time.AfterFunc(j.cfg.valid(), func() { j.failed(work, errSilent) }).Stop()
	began := time.Now()
	ok, err := j.db.renew(j.life, s.member, j.cfg.valid())
	switch {
	case j.failed(work, err):
	case ok && s.hosts(): // a failover ends the offer, and the takeover deletes the rows
	case ok:
		s.noteRenewal(began)
		poke(s.sweepDue) // a failover can bring back deleted rows, and others would wait for them
	default:
		s.stop(errLost)
	}
}

// joinAgain replaces a member that another process has taken, or that the database has forgotten.
func (j *Journal) joinAgain(lost member) error {
	defer time.AfterFunc(j.cfg.valid(), func() { j.cannotJoin(errSilent) }).Stop()
	all, err := j.db.members(j.life, j.name)
	if err != nil {
		return err
	}
	taken := slices.ContainsFunc(all, func(o memberLease) bool {
		return o.number == lost.number && o.generation > lost.generation
	})
	if taken {
		j.log.Info("kafka journal: this process did not renew its lease in time, and joins again",
			"name", j.name, "member", lost.number, "lease", j.cfg.Lease)
	} else {
		j.warnWentBack(fmt.Sprintf("it has forgotten generation %d of member %d", lost.generation, lost.number))
		if err := j.catchUp(j.life, true); err != nil { // the next member may have a witness that no process knows
			return err
		}
	}
	_, err = j.join(j.life)
	return err
}

func (j *Journal) cannotJoin(err error) {
	j.mu.Lock()
	j.joinErr = err
	j.mu.Unlock()
	if j.life.Err() == nil {
		j.warn("kafka journal: this process cannot join again, and commits nothing until it has", "error", err)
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
	if s := j.hosted.Load(); s != nil && s.life.Err() == nil {
		all = append(all, s)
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
			if o.released || !o.expired || j.holds(o.member) {
				continue
			}
			late[o.member] = true
			if !able || !before[o.member] { // wait for a second check: after a database outage all leases look expired
				continue
			}
			if j.beginAdoption(o.number) {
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

// holds reports whether the member is this process's own, or has a running sender here. If its lease has expired, the
// renewal is only late, and a takeover would interrupt the sender for nothing.
func (j *Journal) holds(m member) bool {
	sends := func(s *sender) bool { return s.member == m && s.life.Err() == nil }
	return m == j.current().member || slices.ContainsFunc(j.senders(), sends)
}

// beginAdoption reports whether the caller must call finish. It is false if that runs already.
func (j *Journal) beginAdoption(number int) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	_, known := j.adopts[number]
	if !known {
		j.adopts[number] = nil
	}
	return !known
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
	m.holder = j.holder
	m, top, ok, err := j.take(j.life, m)
	if j.failed("take over from a dead process", err) || !ok {
		return
	}
	if first, err := j.db.first(j.life, j.name, m.number); err == nil && first == 0 {
		_ = j.db.release(j.life, m, false)
		return
	}
	j.log.Info("kafka journal: sending what another process has left", "name", j.name, "member", m.number, "holder", o.holder)
	s := j.newSender(m, top)
	s.adopted = true
	s.start()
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
	return s.j.db.release(ctx, s.member, !idle || s.hosts()) // a guest may still commit a row
}
