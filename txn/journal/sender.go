package journal

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/machine"
	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/producer"
)

// sender sends the rows of one member that this process has: its own, an adopted one, or one that it offers.
type sender struct {
	member
	j       *Journal
	adopted bool  // the member is a dead process's; the sender ends when all is sent
	most    int   // rows in the next transaction, 0 for any number; only run uses it
	page    []row // read back, and not sent yet; only run uses it
	perPage int   // rows to read back next; only run uses it
	turns   turns // only run uses it

	stamp     string        // of the announcement, if the member is offered to guests
	confirmed bool          // that offer; only run uses it
	guestsDue chan struct{} // wakes serveGuests

	awaitsSince atomic.Pointer[time.Time] // see awaitGuests

	life     context.Context // ends with the journal, or when the member is lost
	stop     context.CancelCauseFunc
	work     sync.WaitGroup
	wake     chan struct{} // signals that there may be rows to send
	sweepDue chan struct{} // signals that there may be rows to delete

	mu      sync.Mutex
	q       queue
	began   bool // a transactional session was started once
	begun   chan struct{}
	leased  time.Time // when the latest lease was asked for; see lapse.go
	trouble error     // why nothing is sent at the moment
	trying  time.Time // since when the sender has waited for Kafka without progress; zero if it does not
}

// errLost: another process has taken the member.
var errLost = errors.New("another process has taken over")

// errDrained ends the sender of an adopted member.
var errDrained = errors.New("everything is sent")

// newSender returns a sender that does nothing until start.
func (j *Journal) newSender(m member, top int64) *sender {
	s := &sender{member: m, j: j, perPage: firstPage, q: newQueue(top), begun: make(chan struct{}),
		wake: make(chan struct{}, 1), sweepDue: make(chan struct{}, 1), guestsDue: make(chan struct{}, 1)}
	s.q.hasty = j.hasty
	s.life, s.stop = context.WithCancelCause(j.life)
	return s
}

func (s *sender) start() {
	s.work.Go(s.run)   // ends with s.life
	s.work.Go(s.sweep) // ends with s.life
	if s.adopted && s.j.cfg.givesWay() {
		s.work.Go(s.stopWhenCutOff) // ends with s.life
	}
}

// run sends until the member is lost, or an adopted one has no rows left. After any error it starts a new session and
// reads from Kafka which rows are missing. So lost responses, fencing and outages need no code of their own.
func (s *sender) run() {
	for failures := 1; ; failures++ {
		began := time.Now()
		err := s.send()
		if errors.Is(err, errLost) || errors.Is(err, errDrained) || errors.Is(err, errRetired) {
			s.stop(err)
		}
		if errors.Is(err, client.ErrClosed) { // nothing can be sent any more, so Do and Close must not wait for it
			s.j.end(ErrClosed)
		}
		if s.life.Err() != nil {
			return
		}
		s.reportError(err)
		if time.Since(began) > maxPause {
			failures = 1
		}
		if wait.Sleep(s.life, s.j.backoff(failures)) != nil {
			return
		}
	}
}

const (
	minPause = 10 * time.Millisecond
	maxPause = time.Second
)

// backoff returns the wait after failures in a row. Its jitter separates processes whose transactions conflict.
func (j *Journal) backoff(failures int) time.Duration {
	return wait.Backoff(machine.Backoff{First: minPause, Most: maxPause}, failures, j.cfg.seed)
}

// send starts a transactional session, and sends rows until an error. It follows steps 2 to 4 in doc.go.
func (s *sender) send() error {
	s.page, s.turns = nil, turns{}
	s.beginTrying()
	l, err := s.j.kafka.take(s.life, s.member)
	if err != nil {
		return err
	}
	defer l.close()
	if ok, err := s.j.db.current(s.life, s.member); err != nil || !ok {
		return cmp.Or(err, errLost)
	}
	if s.hosts() {
		if err := s.confirmOffer(l); err != nil {
			return err
		}
	}
	s.mu.Lock()
	s.q.forget()
	if !s.began {
		s.began = true
		close(s.begun)
	}
	s.mu.Unlock()
	for {
		rows, err := s.next(l)
		if err != nil {
			return err
		}
		began := time.Now()
		if err := s.sendRows(l, rows); err != nil {
			return err
		}
		s.gather(min(time.Since(began), maxGather))
	}
}

// maxGather bounds the wait for more rows.
const maxGather = 10 * time.Millisecond

// gather waits briefly for the next rows of the callers that were just released. Otherwise they would miss the next
// Kafka transaction, and each call would wait for two.
func (s *sender) gather(limit time.Duration) {
	over := time.NewTimer(limit)
	defer over.Stop()
	for !s.gathered() {
		select {
		case <-s.wake:
		case <-over.C:
			return
		case <-s.life.Done():
			return
		}
	}
}

func (s *sender) gathered() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.q.gathered()
}

// sendRows sends the first of the rows in one transaction. After a failure that is a single row, and then twice as many each time. So a
// row that Kafka refuses does not hold up those before it, and the error can name it.
func (s *sender) sendRows(l link, rows []row) error {
	if s.most > 0 {
		rows = rows[:min(len(rows), s.most)]
	}
	last := rows[len(rows)-1].n
	records, err := unpack(rows)
	if err == nil {
		s.beginTrying()
		s.mu.Lock()
		s.q.tried = last
		s.mu.Unlock()
		err = l.send(s.life, records, last)
	}
	if missing, ok := errors.AsType[missingTopic](err); ok { // its row is known, so it needs no search
		at := firstWith(rows, missing.name)
		s.most = max(at, 1)
		return fmt.Errorf("row n = %d: %w", rows[at].n, err)
	}
	if err != nil {
		s.most = 1
		if len(rows) == 1 {
			return fmt.Errorf("row n = %d: %w", last, err)
		}
		return err
	}
	s.most *= 2
	if s.most > maxPage {
		s.most = 0
	}
	s.endTrying()
	s.j.sentRows.Add(int64(len(rows)))
	s.j.sentBatches.Add(1)
	s.arrived(last)
	return nil
}

const (
	maxBatch  = 4 << 20 // bytes of records in a Kafka transaction
	firstPage = 200     // rows that are read back at a time, until their size is known
	maxPage   = 2000    // the same, for small rows
)

// next waits for rows that can be sent.
func (s *sender) next(l link) ([]row, error) {
	for {
		s.mu.Lock()
		if s.q.idle() {
			s.trouble = nil
		}
		from, upTo, missing := s.q.missing()
		rows := s.q.next(maxBatch)
		drained := s.adopted && s.q.idle()
		s.mu.Unlock()
		var err error
		if missing {
			rows, err = s.readBack(l, from, upTo)
			if err != nil {
				return nil, err
			}
		}
		switch {
		case len(rows) > 0:
			return s.unblocked(rows)
		case missing:
		case drained:
			return nil, errDrained
		default:
			s.endTrying()
			poke(s.guestsDue)
			select {
			case <-s.wake:
			case <-s.life.Done():
				return nil, context.Cause(s.life)
			}
		}
	}
}

// readBack reads rows from the database, and returns those that Kafka does not have yet.
func (s *sender) readBack(l link, from, upTo int64) ([]row, error) {
	// Rows that wait for other members are sent in many small parts. Reading the rest again would cost more than those.
	s.page = slices.DeleteFunc(s.page, func(r row) bool { return r.n <= from })
	if len(s.page) > 0 {
		return s.page, nil
	}

	rows, err := s.j.db.rows(s.life, s.member, from, upTo, s.perPage)
	if err != nil {
		return nil, err
	}
	if len(rows) == 0 {
		s.arrived(upTo)
		return nil, nil
	}
	s.perPage = pageLike(rows)
	if s.hosts() { // confirmOffer has read the witnesses
		s.page = rows
		return rows, nil
	}

	topics, err := topicsOf(rows)
	if err != nil {
		return nil, err
	}
	s.beginTrying()
	sent, err := s.readWitness(l, topics)
	if err != nil {
		return nil, err
	}
	s.arrived(sent)
	s.page = slices.DeleteFunc(rows, func(r row) bool { return r.n <= sent })
	return s.page, nil
}

// pageLike returns how many rows of this size make a Kafka transaction.
func pageLike(rows []row) int {
	size := 0
	for _, r := range rows {
		size += len(r.records)
	}
	return min(maxBatch/(size/len(rows)+1)+1, maxPage)
}

// unblocked returns the first rows that need not wait for older ones of other members. It waits until that is at least one.
func (s *sender) unblocked(rows []row) ([]row, error) {
	if slices.ContainsFunc(rows, func(r row) bool { return r.olderUnknown }) {
		older, err := s.j.db.older(s.life, s.member, rows[0].n-1, rows[len(rows)-1].n)
		if err != nil {
			return nil, err
		}
		for i := range rows {
			rows[i].older, rows[i].olderUnknown = older[rows[i].n], false
		}
	}
	for round := 1; ; round++ {
		n, err := s.countFree(rows)
		if err != nil {
			return nil, err
		}
		if n > 0 {
			s.noteTurn(rows, n)
			return rows[:n], nil
		}
		s.endTrying()
		if round == longWait {
			s.reportError(errOlderRows)
		}
		if err := wait.Sleep(s.life, polls.Exact(round)); err != nil {
			return nil, err
		}
	}
}

// longWait is the number of polls in about two seconds.
const longWait = 45

var errOlderRows = errors.New("another process has older rows of the same keys, and has not sent them yet")

// polls are the intervals at which a sender checks whether the rows that it waits for are gone.
var polls = machine.Backoff{First: time.Millisecond, Most: 50 * time.Millisecond}

func (s *sender) countFree(rows []row) (int, error) {
	left := map[int]int64{} // the lowest unsent row number of each other member
	for i, r := range rows {
		for _, o := range r.older {
			if o.n < left[o.member] {
				continue
			}
			first, err := s.j.db.first(s.life, s.name, o.member)
			if err != nil {
				return 0, err
			}
			first = cmp.Or(first, math.MaxInt64) // all older rows were committed before this query
			left[o.member] = first
			if first <= o.n {
				return i, nil
			}
		}
	}
	return len(rows), nil
}

// arrived notes that everything up to n is in Kafka.
func (s *sender) arrived(n int64) {
	s.mu.Lock()
	if n > s.q.sent {
		s.trouble = nil
	}
	s.q.arrived(n)
	s.mu.Unlock()
	poke(s.sweepDue)
}

// sweep deletes the rows that are in Kafka.
func (s *sender) sweep() {
	for {
		select {
		case <-s.sweepDue:
		case <-s.life.Done():
			return
		}
		s.mu.Lock()
		n := s.q.sent
		s.mu.Unlock()
		err := s.j.db.clear(s.life, s.member, n)
		if s.failed("delete sent rows", err) && wait.Sleep(s.life, maxPause) == nil {
			poke(s.sweepDue)
		}
	}
}

// reportError stores a send error for Health, ErrPending and the client's table of waits.
func (s *sender) reportError(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.trouble = err
}

// obstacle returns why sending is blocked, or nil.
func (s *sender) obstacle() error {
	s.mu.Lock()
	trouble := s.trouble
	s.mu.Unlock()
	if trouble == nil {
		trouble = cmp.Or(s.j.kafka.trouble(), s.openCommit())
	}
	return trouble
}

func unpack(rows []row) (records []producer.Record, err error) {
	for _, r := range rows {
		records, err = decode(records, r.records)
		if err != nil {
			return nil, fmt.Errorf("row %d of the journal: %w", r.n, err)
		}
	}
	return records, nil
}

func topicsOf(rows []row) ([]string, error) {
	records, err := unpack(rows)
	return topicNames(records), err
}

func poke(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
