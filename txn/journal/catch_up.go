package journal

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"slices"

	"github.com/ottla-kafka/ottla/txn/journal/internal/sending"
)

const (
	// manyReceipts is the distance in offsets from which it is cheaper to load the table's ids than to probe for each.
	manyReceipts = 100
	// maxKnownIDs bounds those in memory.
	maxKnownIDs = 1 << 20
)

// catchUp deletes the rows that Kafka has. It reads up to an empty receipt of its own, so no stale broker can hide one.
func (s *sender) catchUp(ctx context.Context) error {
	if err := s.claim(ctx); err != nil {
		return err
	}
	own, err := s.link.commit(ctx, nil)
	if err != nil {
		return err
	}
	first, err := s.kafka.firstOffset(ctx)
	if err != nil {
		return err
	}

	if s.at.next == 0 && first == 0 {
		return s.replay(ctx, replay{own: own})
	}
	if last := s.at.next - 1; first <= last && last < own.offset {
		err := s.replay(ctx, replay{from: last, expects: &receipt{offset: last, id: s.at.receipt}, own: own})
		if !errors.Is(err, errOtherReceipts) {
			return err
		}
	}
	return s.replay(ctx, replay{from: first, own: own, hasGap: true})
}

// claim ends the statements of former senders, and takes over the predecessor's rows, which receipts may name. It
// ends with a stamp under which no such row was left, so a database that brings some back also has another stamp.
func (s *sender) claim(ctx context.Context) error {
	running, err := s.db.awaitEnd(ctx, s.name) // a promoted replica can have leases that have ended long ago
	if err != nil {
		return err
	}
	if len(running) > 0 {
		s.warn("kafka journal: two releases run side by side", "error", errOlderRelease(running))
	}
	for {
		s.at, err = s.db.claim(ctx, s.name, 1+rand.Int64N(1<<62))
		if err != nil {
			return err
		}
		if found, err := s.db.abandoned(ctx, s.name); err != nil || !found {
			return err
		}
		if err := s.db.takeOver(ctx, s.Journal); err != nil {
			return err
		}
	}
}

// replay is one pass through the receipts.
type replay struct {
	from    int64
	expects *receipt // the first one, which the database has applied; nil if the pass begins with the topic
	own     receipt  // the last one
	hasGap  bool     // the topic lacks receipts that the database may not have applied
}

var errOtherReceipts = errors.New("the topic of receipts does not have what was written to it")

func (s *sender) replay(ctx context.Context, p replay) (err error) {
	var stored map[sending.ID]bool // nil if any id may be in the table
	if p.own.offset-p.from > manyReceipts {
		stored, err = s.db.ids(ctx, s.name, maxKnownIDs)
		if err != nil {
			return err
		}
	}

	c := change{to: s.at}
	var failure error
	err = s.kafka.receipts(ctx, p.from, func(r receipt) bool {
		isLast := r.offset >= p.own.offset
		isOtherFirst := p.expects != nil && !r.is(*p.expects)
		if isOtherFirst || (isLast && !r.is(p.own)) {
			failure = errOtherReceipts
			return false
		}
		p.expects = nil
		c.sent = append(c.sent, slices.DeleteFunc(r.rows, func(id sending.ID) bool { return stored != nil && !stored[id] })...)
		if !p.hasGap { // otherwise a crash would hide the gap from the next sender
			c.to.next, c.to.receipt = r.offset+1, r.id
		}
		if isLast || len(c.sent) >= sending.MaxRows {
			failure = s.settle(ctx, c)
			s.arrivals.sent(c.sent)
			c.sent = nil
		}
		return failure == nil && !isLast
	})
	if err := cmp.Or(failure, err); err != nil || !p.hasGap {
		return err
	}
	return s.passGap(ctx, p.own)
}

func (r receipt) is(other receipt) bool { return r.offset == other.offset && r.id == other.id }

// passGap counts the rows that missing receipts may name. To send them is better than to lose them.
func (s *sender) passGap(ctx context.Context, own receipt) error {
	h, err := s.db.backlog(ctx, s.name)
	if err != nil {
		return err
	}
	if h.Rows > 0 || s.at.next > 0 {
		s.log.Warn("kafka journal: receipts are missing, so the rows that wait now may be sent a second time; "+
			"the topic was deleted or cut, or the database is older than its receipts",
			"name", s.name, "topic", receiptsTopic(s.name), "may_repeat", h.Rows)
	}
	return s.settle(ctx, change{to: bookmark{next: own.offset + 1, receipt: own.id, mayRepeat: s.at.mayRepeat + int64(h.Rows)}})
}
