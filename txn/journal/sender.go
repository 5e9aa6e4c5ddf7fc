package journal

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/txn/journal/internal/sending"
)

// sender drives one transactional session. Every doubt ends it, because the next one finds out what Kafka has. So lost
// responses, fencing, outages and a database that goes back need no code of their own.
type sender struct {
	*Journal
	link link
	at   bookmark // what the database has, unless it has gone back
}

// errAbandoned ends a session, because rows are taken over only before the receipts are read.
var errAbandoned = errors.New("a process of an earlier release has left rows")

// send returns only with an error.
func (j *Journal) send(ctx context.Context) error {
	l, err := j.kafka.fence(ctx)
	if err != nil {
		return err
	}
	defer l.close()
	s := &sender{Journal: j, link: l}
	if err := s.catchUp(ctx); err != nil {
		return err
	}
	j.began(nil)

	m := sending.New()
	err = j.db.heldKeys(ctx, j.name, s.at.stamp, m.Held)
	var tidied time.Time
	for looked := time.Now(); err == nil; {
		if time.Since(tidied) >= time.Second {
			j.failed("tidy the tables", j.db.tidy(ctx, j.name)) // no row has to wait for that
			tidied = time.Now()
		}
		err = s.perform(ctx, m, m.Next(time.Now(), l.absent()))
		if err == nil && time.Since(looked) >= j.cfg.step() {
			looked, err = time.Now(), s.lookAround(ctx, m)
		}
	}
	return err
}

func (s *sender) perform(ctx context.Context, m *sending.Machine, step sending.Step) error {
	switch step := step.(type) {
	case sending.Read:
		began := time.Now()
		p, err := s.db.read(ctx, s.name, s.at.stamp, step)
		if err != nil {
			return err
		}
		if !p.More { // a full page takes its time anyway
			s.status.timed(time.Since(began))
		}
		m.Got(time.Now(), p)
		return s.link.learn(ctx, p.Units, s.status.fail)
	case sending.Look:
		open, err := s.db.numbering(ctx)
		if !s.failed("look for open transactions", err) { // without them, reads only cost more
			m.Looked(open)
		}
	case sending.Deliver:
		err := s.deliver(ctx, step)
		if r, isRejected := errors.AsType[sending.Rejection](err); isRejected {
			m.Rejected(time.Now(), r)
		} else if err != nil {
			return err
		} else {
			m.Delivered(time.Now())
		}
		s.status.progressed(time.Now())
	case sending.Rest:
		s.status.progressed(time.Now())
		wake := s.rowsDue
		if !step.Wakes {
			wake = nil
		}
		if rest(ctx, step.For, wake) {
			m.Woken()
		}
	}
	return context.Cause(ctx)
}

func (s *sender) deliver(ctx context.Context, d sending.Deliver) error {
	c := change{to: s.at, sent: idsOf(d.Send), hold: d.Hold}
	if len(d.Send) == 0 {
		return s.settle(ctx, c)
	}
	r, err := s.link.commit(ctx, d.Send)
	if err != nil {
		return err
	}
	s.sentUnits.Add(int64(len(d.Send)))
	s.sentBatches.Add(1)
	s.arrivals.sent(c.sent)
	if r.offset < s.at.next {
		return errors.New("the topic of receipts was recreated or truncated")
	}
	c.to.next, c.to.receipt = r.offset+1, r.id
	return s.settle(ctx, c)
}

// settle makes a change if the database is still as this sender knows it.
func (s *sender) settle(ctx context.Context, c change) error {
	c.to.stamp = s.at.stamp + 1
	if err := s.db.settle(ctx, s.name, s.at.stamp, c); err != nil {
		return err
	}
	s.at = c.to
	return nil
}

// lookAround reports the holds, and looks for rows of the predecessor.
func (s *sender) lookAround(ctx context.Context, m *sending.Machine) error {
	held := errHeld(m.Reasons(time.Now()))
	s.status.setHeld(held)
	if held != nil {
		s.warn("kafka journal: Kafka rejects some records; their transactions wait, with later ones of the same keys", "error", held)
	}
	found, err := s.db.abandoned(ctx, s.name)
	if found {
		return errAbandoned
	}
	return err
}

// errHeld returns nil without reasons.
func errHeld(reasons []string) error {
	const shown = 3
	if len(reasons) == 0 {
		return nil
	}
	if more := len(reasons) - shown; more > 0 {
		reasons = append(reasons[:shown:shown], fmt.Sprintf("%d more reasons", more))
	}
	return fmt.Errorf("rows of ottla_outbox are held until their cause is gone: %s", strings.Join(reasons, "; "))
}

// rest waits for d, and reports whether wake has ended that early.
func rest(ctx context.Context, d time.Duration, wake <-chan struct{}) (woken bool) {
	over := time.NewTimer(d)
	defer over.Stop()
	select {
	case <-wake:
		return true
	case <-over.C:
	case <-ctx.Done():
	}
	return false
}

func poke(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
