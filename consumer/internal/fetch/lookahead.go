package fetch

import (
	"github.com/ottla-kafka/ottla/consumer/internal/ahead"
	"github.com/ottla-kafka/ottla/consumer/internal/memory"
	"github.com/ottla-kafka/ottla/wire/record"
)

// This file guesses which compressed batches the reader will want next, and offers them to package ahead. A wrong guess
// costs only CPU time.

const (
	// lookEvery is how many compressed bytes the reader opens between two looks ahead, each of which takes Driver.mu.
	lookEvery = 32 << 10
	// maxLookSteps limits the chunks and batches that one look visits.
	maxLookSteps = 2048
)

// lookahead is the reader's state for looking ahead.
type lookahead struct {
	compressed   int   // bytes that the reader has opened since its last look
	decompressed int64 // what they have become
	offers       []ahead.Batch
}

// A scout walks through a chunk ahead of its reader, and skips the same batches. Only the reader uses it, under Driver.mu.
type scout struct {
	source *ahead.Source
	cursor cursor
	next   []byte // a batch for which there was no room yet; cursor.opened belongs to it
}

// open opens the batch that the current chunk's cursor has just returned.
func (r *Reader) open(it *record.Iterator, batch []byte) error {
	rd := r.cur
	if rd.cursor.costly {
		r.lookAhead(len(batch))
	}

	s := rd.item.scout
	cached := s != nil && rd.cursor.costly && r.d.cache.Take(s.source, rd.cursor.opened, it, r.spare)
	if !cached {
		rd.cursor.options.Buffer = r.spare
		if err := rd.cursor.open(it, batch); err != nil {
			return err
		}
	}

	if rd.cursor.costly {
		size := len(it.Decompressed())
		r.look.decompressed += int64(size)
		rd.Cell.expansion.Note(len(batch), size)
		rd.Cell.topicStock.expansion.Note(len(batch), size)
	}
	return nil
}

// lookAhead offers later batches if there is room for them. The reader is about to open so many compressed bytes.
func (r *Reader) lookAhead(compressed int) {
	d, look := r.d, &r.look
	look.compressed += compressed
	if look.compressed < lookEvery || responseOf(r.cur.Chunk).bytes < ahead.LeastResponse {
		return
	}
	var current *ahead.Source
	if s := r.cur.item.scout; s != nil {
		current = s.source
	}
	may := memory.Decide(d.state())
	limits := ahead.Limits{Cores: d.opts.Processor.NumCores(), Bytes: may.DecompressAhead, Free: may.DecompressNow}
	room := d.cache.Room(limits, current, look.decompressed)
	look.compressed, look.decompressed = 0, 0
	if !room.Wants() {
		return
	}

	// The mutex keeps the chunks from being dropped, after which another response may get their memory.
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.closed || r.cur.Void() {
		return
	}
	steps := r.scout(r.cur.item, &room, maxLookSteps)
	room.ForLater()
	for it := d.queue.firstDue(); it != nil && room.Wants() && steps > 0; it = it.next {
		steps--
		if it.Chunk != nil && it.due() {
			steps = r.scout(it, &room, steps)
		}
	}

	d.cache.Offer(look.offers)
	clear(look.offers)
	look.offers = look.offers[:0]
}

// scout lists batches of a chunk while there is room, and returns how many of the steps are left. d.mu is held.
func (r *Reader) scout(it *item, room *ahead.Room, steps int) int {
	expansion := it.cell.expansion
	if !expansion.Known() {
		expansion = it.cell.topicStock.expansion
	}
	if !expansion.Known() { // the topic may not even be compressed
		return steps
	}

	if it.scout == nil {
		it.scout = &scout{source: new(ahead.Source), cursor: newCursor(it.Chunk, &r.d.opts)}
		it.scout.cursor.options.SkipCRC = true // the reader checks the batches that it skips
	}
	s := it.scout
	from, until := it.unopened(), it.cell.Until()
	for ; steps > 0 && room.Wants() && s.advance(from); steps-- {
		if baseOffset(s.next) >= until {
			break // a later loop may read on
		}
		b := ahead.Batch{Of: s.source, Seq: s.cursor.opened, Bytes: s.next, Reserved: expansion.Reserve(len(s.next))}
		b.Reuse = r.spare != nil // the application keeps no records

		if s.cursor.costly && !room.TooLarge(b.Size()) {
			if !room.Reserve(b.Size()) {
				break
			}
			r.look.offers = append(r.look.offers, b)
		}
		s.next = nil
	}
	return steps
}

// unopened returns the offset from which the reader has opened no batch of the chunk.
func (it *item) unopened() int64 {
	if rd := it.reading; rd != nil {
		return max(rd.From, rd.cursor.opened)
	}
	return it.Chunk.From.Offset
}

// advance makes next a batch that ends after the offset from. It returns false if there is none.
func (s *scout) advance(from int64) bool {
	if s.next != nil && s.cursor.opened > from {
		return true
	}
	var err error
	s.next, err = s.cursor.nextBatch(from)
	if err != nil { // the reader stops there, too
		s.cursor.rest = nil
	}
	return s.next != nil
}
