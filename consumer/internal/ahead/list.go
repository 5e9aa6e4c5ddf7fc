package ahead

import (
	"github.com/ottla-kafka/ottla/wire/record"
)

// List opens batches that are all known in advance, such as those of one response. One goroutine uses it.
type List struct {
	cache     *Cache
	source    Source
	expansion Expansion

	batches       [][]byte
	next, offered int   // the batches before these indexes are opened, and offered or passed by
	read          int64 // decompressed bytes since the last call of Room
	offers        []Batch
}

// NewList returns an empty list that works with a cache of its own.
func NewList(cfg Config) *List { return &List{cache: New(cfg)} }

// Add appends a batch with that header, if it is Worth that.
func (l *List) Add(batch []byte, h record.BatchHeader) {
	if Worth(&h) {
		l.batches = append(l.batches, batch)
	}
}

// Clear empties the list, and frees what was opened ahead.
func (l *List) Clear() {
	if l.offered > 0 {
		l.cache.Drop(&l.source)
	}
	clear(l.batches)
	l.batches = l.batches[:0]
	l.next, l.offered = 0, 0
}

// Open opens any batch, which has that header. If it is in the list, the earlier ones are passed by, and other cores work
// on the later ones.
func (l *List) Open(it *record.Iterator, batch []byte, h record.BatchHeader, limits Limits) error {
	cfg := &l.cache.cfg
	i := -1
	if Worth(&h) {
		i = l.find(batch)
	}
	if i < 0 {
		return cfg.Open(it, batch, cfg.Options)
	}

	l.next = i + 1
	l.offer(limits)
	if !l.cache.Take(&l.source, int64(i), it, nil) {
		if err := cfg.Open(it, batch, cfg.Options); err != nil {
			return err
		}
	}
	l.expansion.Note(len(batch), len(it.Decompressed()))
	l.read += int64(len(it.Decompressed()))
	return nil
}

// find returns the index of a batch that is not opened yet, or -1.
func (l *List) find(batch []byte) int {
	for i := l.next; i < len(l.batches); i++ {
		if &l.batches[i][0] == &batch[0] {
			return i
		}
	}
	return -1
}

func (l *List) offer(limits Limits) {
	l.offered = max(l.offered, l.next)
	if l.offered == len(l.batches) || !l.expansion.Known() {
		return
	}

	room := l.cache.Room(limits, &l.source, l.read)
	l.read = 0
	for ; l.offered < len(l.batches) && room.Wants(); l.offered++ {
		b := Batch{Of: &l.source, Seq: int64(l.offered), Bytes: l.batches[l.offered]}
		b.Reserved = l.expansion.Reserve(len(b.Bytes))
		if room.TooLarge(b.Reserved) {
			continue
		}
		if !room.Reserve(b.Reserved) {
			break
		}
		l.offers = append(l.offers, b)
	}
	l.cache.Offer(l.offers)
	clear(l.offers)
	l.offers = l.offers[:0]
}
