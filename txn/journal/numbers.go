package journal

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/client/seam/wait"
)

// A row counts as sent if its number is below a mark, so no number may be issued twice. A database that has gone back
// does that. The process then refuses such numbers, and moves the sequence forward.

// errWentBack is the error of a call whose number was refused.
var errWentBack = fmt.Errorf("%w (the database has gone back, and has issued a row number again)", ErrLeaseLost)

const grantUpdate = "GRANT UPDATE ON SEQUENCE ottla_journal_number"

// numbers is what a process knows of the sequence.
type numbers struct {
	mu      sync.Mutex
	highest int64 // that is known to be used
	stuck   error // why the sequence stays below highest

	lapses     int // of the lease; see lapse.go
	movedAfter int // how many of those came before the sequence last moved to the clock
}

// used notes a number that the database has committed, and returns the highest one.
func (k *numbers) used(n int64) int64 {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.highest = max(k.highest, n)
	return k.highest
}

// floor returns what the next number must exceed. If the sequence cannot get there, only each member's own numbers
// count, so that a new process can still work.
func (k *numbers) floor() int64 {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.stuck != nil {
		return 0
	}
	return k.highest
}

func (k *numbers) trouble() error {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.stuck
}

func (k *numbers) report(stuck error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.stuck = stuck
}

// watchNumbers also checks while the process is idle: it may be the only one that knows the highest number.
func (j *Journal) watchNumbers() {
	t := time.NewTicker(j.cfg.step())
	defer t.Stop()
	for {
		select {
		case <-t.C:
		case <-j.numbersDue:
		case <-j.life.Done():
			return
		}
		lapses, open := j.numbers.openLapses()
		if !j.failed("check the row numbers", j.catchUp(j.life, open)) {
			j.numbers.moved(lapses)
		}
		_ = wait.Sleep(j.life, minPause) // each refused call asks for a check
	}
}

// A role that may not set the sequence draws the missing numbers, which costs the database under a second a million.
const (
	drawAtOnce = 250_000
	drawAtMost = 100_000_000
)

// catchUp moves the sequence forward if it is behind. With toClock, it moves it up to the clock in any case.
func (j *Journal) catchUp(ctx context.Context, toClock bool) error {
	known := j.numbers.used(0) // before the query, which may not see later numbers
	last, stored, err := j.db.lastNumbers(ctx, j.name)
	if err != nil {
		return err
	}
	known = max(known, stored)
	j.numbers.used(known)

	if last < known || toClock {
		var drawn int64
		drawn, last, err = j.db.raise(ctx, known, toClock)
		if err != nil {
			return err
		}
		if drawn <= known {
			j.warnWentBack(fmt.Sprintf("the sequence was at %d, and %d is used", drawn, known))
		}
		if last > drawn {
			j.numbers.used(last)
		}
	}
	if known-last > drawAtMost {
		j.numbers.report(fmt.Errorf("the database has gone back from row number %d to %d, and this role cannot undo that: "+
			"%s to it", known, last, grantUpdate))
		return nil
	}
	for last < known {
		last, err = j.db.draw(ctx, min(known-last, drawAtOnce))
		if err != nil {
			return err
		}
	}
	j.numbers.report(nil)
	return nil
}

// wentBack logs a sign that the database has gone back, and has the sequence checked.
func (j *Journal) wentBack(sign string) {
	j.warnWentBack(sign)
	poke(j.numbersDue)
}

func (j *Journal) warnWentBack(sign string) {
	j.warn("kafka journal: the database has gone back, as after a failover or a restore; row numbers move forward, "+
		"and with them the offsets of the groups journal-*", "sign", sign)
}

// take takes the member with m's generation, or with a later one. A database that has gone back can issue a generation
// that this process has had. A call of its former sender could then insert a row of which the new one knows nothing.
func (j *Journal) take(ctx context.Context, m member) (_ member, top int64, ok bool, err error) {
	for ; ; m.generation++ {
		top, ok, err = j.takeOnce(ctx, m)
		if err != nil || !ok || j.isNewGeneration(m) {
			return m, top, ok, err
		}
	}
}

func (j *Journal) isNewGeneration(m member) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	had := j.generations[m.number]
	j.generations[m.number] = max(had, m.generation)
	return m.generation > had
}

// takeOnce is the store's take, with a top above all numbers that this process knows.
func (j *Journal) takeOnce(ctx context.Context, m member) (top int64, ok bool, err error) {
	if err := j.catchUp(ctx, j.cfg.fromClock); err != nil {
		return 0, false, err
	}
	floor := j.numbers.floor()
	top, ok, err = j.db.take(ctx, m, j.cfg.valid())
	if err != nil || !ok {
		return 0, false, err
	}
	if top <= floor { // the member's lease runs out, and then it is taken again
		j.wentBack(fmt.Sprintf("member %d got the number %d, and %d is used", m.number, top, floor))
		return 0, false, nil
	}
	j.numbers.used(top)
	return top, true, nil
}

// readWitness returns the number up to which Kafka has the member's rows.
func (s *sender) readWitness(l link, topics []string) (int64, error) {
	found, err := l.witnesses(s.life, topics)
	if err != nil {
		return 0, err
	}
	s.mu.Lock()
	sent, foreign := s.q.witnessed(found)
	s.mu.Unlock()
	if foreign == 0 {
		return sent, nil
	}
	if ok, err := s.j.db.current(s.life, s.member); err != nil || !ok { // the next holder may have written it
		return 0, cmp.Or(err, errLost)
	}
	s.j.numbers.used(foreign)
	s.j.wentBack(fmt.Sprintf("Kafka has row %d of member %d from before", foreign, s.number))
	return sent, nil
}
