package journal

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/client/seam/wait"
)

// errRetired ends the sender of an offer that is gone or replaced.
var errRetired = errors.New("this process no longer sends the rows of the others")

// Processes that need a host at the same moment stand one after the other, so that most see the first one's offer.
const (
	candidateGap   = 25 * time.Millisecond
	candidateSlots = 8
)

// hostWhenNeeded makes this process the host whenever there is none. offer.go has the protocol.
func (j *Journal) hostWhenNeeded() {
	select {
	case <-j.current().begun:
	case <-time.After(j.cfg.step()):
	case <-j.life.Done():
	}

	var vacant time.Time // since when there is no host
	for j.life.Err() == nil {
		all, err := j.readOffers(j.life)
		rest := farewellPoll // each call without a host asks for a check
		switch {
		case j.failed("look for the sender", err):
			rest = j.cfg.step()
		case !needsHost(all):
			vacant = time.Time{}
		case j.queryTime.isSlow() && hasHost(all): // this process would be no better
			vacant, rest = time.Time{}, j.cfg.step()
		default:
			vacant = cmp.Or(vacant, time.Now())
			if j.stand(time.Since(vacant) >= j.cfg.step()) {
				vacant, rest = time.Time{}, j.cfg.step()
			}
		}
		sleepUntilDue(j.life, j.hostDue, rest, j.cfg.step())
	}
}

// readOffers also measures how quickly this process gets a response from the database.
func (j *Journal) readOffers(ctx context.Context) ([]offer, error) {
	began := time.Now()
	all, err := j.db.offers(ctx, j.name)
	if err == nil {
		j.queryTime.add(time.Since(began))
	}
	return all, err
}

// warnIfSlow reports whether a host should ask for a successor because its queries take long.
func (j *Journal) warnIfSlow() bool {
	if !j.queryTime.isSlow() {
		return false
	}
	j.warn("kafka journal: this process sends the rows of all, but its queries are slow, so it asks a quicker one to "+
		"take over; check whether its pool has free connections", "above", slowQuery)
	return true
}

// sleepUntilDue sleeps for least, and then until a signal or for the rest of most.
func sleepUntilDue(ctx context.Context, due chan struct{}, least, most time.Duration) {
	over := time.NewTimer(most)
	defer over.Stop()
	if wait.Sleep(ctx, least) != nil {
		return
	}
	select {
	case <-due:
	case <-over.C:
	case <-ctx.Done():
	}
}

// stand hosts until the offer ends. It returns false if it has left that to another process. An impatient process does
// not wait for a candidate, which may never reach Kafka.
func (j *Journal) stand(impatient bool) (tried bool) {
	if j.numbers.trouble() != nil || !j.mayAdopt() {
		return true
	}
	_ = wait.Sleep(j.life, time.Duration((j.current().number-1)%candidateSlots)*candidateGap)
	all, err := j.db.offers(j.life, j.name)
	if err != nil || !needsHost(all) {
		return false
	}
	if hasCandidate(all) && !impatient {
		return false
	}
	if j.beginTerm() {
		j.failed("become the sender", j.host())
		j.terms.Add(-1)
	}
	return true
}

// beginTerm counts a term, unless the journal closes.
func (j *Journal) beginTerm() bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	if !j.closed {
		j.terms.Add(1)
	}
	return !j.closed
}

// host takes a member, and offers it until it is replaced. After an error, the member's lease runs out.
func (j *Journal) host() error {
	m, top, err := j.takeFree(j.life)
	if err != nil {
		return err
	}
	stamp, err := j.db.announce(j.life, m)
	if err != nil || stamp == "" {
		return err
	}
	s := j.newSender(m, top)
	s.stamp = stamp
	s.start()
	j.hosted.Store(s)

	s.serveGuests()
	return s.retire()
}

// hosts reports whether the sender's member is offered to guests.
func (s *sender) hosts() bool { return s.stamp != "" }

// confirmOffer follows steps 2 and 3 in offer.go. No other process can write a witness while the session lasts, so
// the sender need not read them again.
func (s *sender) confirmOffer(l link) error {
	j := s.j
	sent, err := s.readWitness(l, nil)
	if err != nil {
		return err
	}
	s.arrived(sent)
	if s.confirmed {
		return s.checkOffer()
	}

	floor := j.numbers.used(0)                       // the member's top and its witnesses are among those
	if err := j.catchUp(s.life, false); err != nil { // or guests would get numbers that they refuse
		return err
	}
	if j.numbers.trouble() != nil {
		return errRetired
	}
	s.confirmed, err = j.db.confirm(s.life, s.member, s.stamp, floor)
	if err != nil || !s.confirmed {
		return cmp.Or(err, errRetired)
	}
	j.log.Info("kafka journal: this process now sends the rows of all", "name", j.name, "member", s.number)
	return nil
}

// checkOffer ends the sender if the database has gone back. That may have undone a takeover, and only the next one
// trusts the witness of it.
func (s *sender) checkOffer() error {
	all, err := s.j.db.offers(s.life, s.name)
	if own, _ := ownOffer(all, s.member); err != nil || !own.confirmed() {
		return cmp.Or(err, errRetired)
	}
	return nil
}

// serveGuests gives the sender its rows, until the offer is gone or replaced, or the journal closes.
func (s *sender) serveGuests() {
	j := s.j
	p := pace{lastAt: time.Now()}
	for began := time.Now(); ; {
		sleepUntilDue(s.life, s.guestsDue, minHostPoll-time.Since(began), p.pause(time.Now(), !s.idle()))
		if s.life.Err() != nil {
			return
		}
		began = time.Now()
		all, err := j.readOffers(s.life)
		if err == nil {
			own, stays := ownOffer(all, s.member)
			closing, stuck := j.closing(), s.isStuck()
			p.saw(time.Now(), own.last, closing)
			if !stays || p.leaves(time.Now(), own) {
				return
			}
			if stuck && s.isCutOff() {
				return
			}
			err = s.settle(own, closing || stuck || j.warnIfSlow())
		}

		if s.failed("look for rows of other processes", err) {
			if j.closing() {
				return
			}
			_ = wait.Sleep(s.life, maxHostPoll)
		}
	}
}

// isCutOff reports whether a stuck host stops waiting for a successor. The processes that reach Kafka may lack
// OneSender, and can then only take the member over.
func (s *sender) isCutOff() bool {
	k, stalled := s.j.kafka, s.stalled()
	if stalled < s.j.cfg.Lease {
		return false
	}
	return stalled >= maxStall || k.cutOff() || k.trouble() != nil
}

// isStuck reports whether another process should try to send the rows. As in handover.go, only the holder of the oldest
// row asks for that, so the number of members does not grow while no process can send.
func (s *sender) isStuck() bool {
	if s.stalled() < s.j.cfg.valid() {
		return false
	}
	blocks, err := s.j.blocksOthers(s)
	return err == nil && blocks
}

// settle follows steps 4 and 5 in offer.go, if the sender has finished the rows before. It also updates leaving.
func (s *sender) settle(own offer, leaving bool) error {
	s.mu.Lock()
	fresh := s.q.idle() && own.last > s.q.top
	s.mu.Unlock()
	if !own.confirmed() || (!fresh && leaving == own.leaving) {
		return nil
	}

	ok, err := s.j.db.amend(s.life, s.member, own.last, leaving)
	if err != nil || !ok || !fresh {
		return err
	}
	if err := s.awaitGuests(); err != nil {
		return err
	}
	s.j.numbers.used(own.last)
	s.mu.Lock()
	s.q.settled(own.last)
	s.mu.Unlock()
	poke(s.wake)
	return nil
}

// awaitGuests waits for the guests' open transactions. That of a silent guest is ended, but nothing ends a COMMIT that
// waits for a replica or in a deferred trigger, so openCommit reports a long wait.
func (s *sender) awaitGuests() error {
	s.awaitsSince.Store(new(time.Now()))
	defer s.awaitsSince.Store(nil)
	return s.j.db.awaitGuests(s.life, s.name, s.reportSilent)
}

// reportSilent logs a session that the host has ended, or why it could not.
func (s *sender) reportSilent(ended endedSession, err error) {
	if s.failed("end the session of a silent process", err) {
		return
	}
	s.j.log.Warn("kafka journal: the sender has ended the database session of a process that stopped during its insert",
		"name", s.name, "pid", ended.pid, "login", ended.login, "client", ended.client)
}

// openCommit returns an error if the host has waited for a guest's transaction for longer than a frozen guest can take.
func (s *sender) openCommit() error {
	since := s.awaitsSince.Load()
	if since == nil || time.Since(*since) < s.j.cfg.Lease {
		return nil
	}
	return fmt.Errorf("all records have waited for %s for the COMMIT of one call of Do; look for a lock or a replica "+
		"that it waits for, or for a dead process whose session this login may not end, and give such calls a deadline",
		time.Since(*since).Round(time.Second))
}

// retire ends the offer as if its process had died. Only a takeover waits for the last guests, so the member is never
// released as free. This process takes it over at once, unless it cannot send.
func (s *sender) retire() error {
	j := s.j
	stuck := s.stalled() >= j.cfg.valid()
	if !stuck { // the next session would have to abort a running transaction
		brief, cancel := context.WithTimeout(s.life, maxPause)
		_ = j.await(brief, s.idle)
		cancel()
	}
	s.stop(errRetired)
	s.work.Wait()

	if ours, err := j.db.current(j.life, s.member); err != nil || !ours {
		return err
	}
	if err := s.giveBack(j.life); err != nil {
		return err
	}
	if stuck {
		j.log.Info("kafka journal: this process cannot send, and leaves its rows to the others",
			"name", j.name, "member", s.number)
		j.mu.Lock()
		j.gaveUp = time.Now()
		j.mu.Unlock()
		return nil
	}
	if j.beginAdoption(s.number) {
		j.terms.Add(1)
		j.work.Go(func() { // ends with j.life at the latest
			defer j.terms.Add(-1)
			j.finish(memberLease{member: s.member})
		})
	}
	return nil
}

// wakeHost makes the host look for rows now, if it is this process, and has nothing to send.
func (j *Journal) wakeHost() {
	if s := j.hosted.Load(); s != nil && s.idle() {
		poke(s.guestsDue)
	}
}

func (j *Journal) closing() bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.closed
}
