package ahead

import (
	"cmp"
	"sync"

	"github.com/ottla-kafka/ottla/wire/compress"
	"github.com/ottla-kafka/ottla/wire/record"
)

// Config has what a Cache needs from its owner.
type Config struct {
	Open    Opener
	Options record.ReadOptions // the reader's, without a Buffer
	// Go starts a goroutine. Only Offer calls it.
	Go func(func())
	// Charge gets each change of the memory for batches, in bytes and in order. Spare buffers do not count, or an idle
	// consumer could keep others from fetching. Charge must not block or call the cache. It may be nil.
	Charge func(int64)
}

// Cache opens the batches that one reader offers. Only that reader calls Room, Offer and Take. Any goroutine may call
// Drop.
type Cache struct {
	cfg Config

	mu       sync.Mutex // never held while a batch is opened
	finished sync.Cond  // a job has finished
	window   window
	charged  int64
}

// New returns an empty cache, which has no goroutine.
func New(cfg Config) *Cache {
	c := &Cache{cfg: cfg}
	c.cfg.Options.Limit = cmp.Or(cfg.Options.Limit, compress.ClientLimit)
	c.finished.L = &c.mu
	return c
}

// unlock reports the change of memory, and releases the mutex.
func (c *Cache) unlock() {
	if held := c.window.all.bytes; held != c.charged && c.cfg.Charge != nil {
		c.cfg.Charge(held - c.charged)
		c.charged = held
	}
	c.mu.Unlock()
}

// Room returns what the next call of Offer may add. The reader is in the source current, which may be nil, and has read so
// many decompressed bytes since its last call.
func (c *Cache) Room(l Limits, current *Source, read int64) Room {
	c.mu.Lock()
	defer c.unlock()
	return c.window.room(l, current, read)
}

// Offer adds batches in the order in which the reader expects to want them. Their bytes must not change until Drop.
func (c *Cache) Offer(list []Batch) {
	c.mu.Lock()
	c.window.offer(list)
	helpers := c.window.hire()
	c.unlock()

	for range helpers {
		c.cfg.Go(c.help) // ends when no batch waits
	}
}

// Take puts a batch into it, and reports whether the cache had that batch. If so, the cache takes the reader's spare
// buffer in exchange, which may be nil. Take waits if another goroutine is opening the batch.
func (c *Cache) Take(s *Source, seq int64, it *record.Iterator, spare []byte) bool {
	c.mu.Lock()
	defer c.unlock()
	for {
		switch c.window.take(s, seq, it) {
		case miss:
			return false
		case hit:
			c.window.recycle(spare)
			return true
		}
		if c.window.readerHelps() {
			c.openNext()
		} else {
			c.finished.Wait()
		}
	}
}

// Drop frees the batches of a source. It does not wait: with inUse, a goroutine still reads the bytes of some, so the
// caller must leave those bytes to the garbage collector.
func (c *Cache) Drop(s *Source) (inUse bool) {
	c.mu.Lock()
	defer c.unlock()
	c.window.drop(s)
	return s.running > 0
}

// DropSpares frees the buffers that wait for reuse. Any goroutine may call it.
func (c *Cache) DropSpares() {
	c.mu.Lock()
	defer c.unlock()
	c.window.spares.shrink(0)
}

// help is a helper's goroutine.
func (c *Cache) help() {
	c.mu.Lock()
	defer c.unlock()
	for c.openNext() {
	}
	c.window.helpers--
}

// openNext opens the job that has waited longest, and reports whether there was one. c.mu is held, but released
// meanwhile.
func (c *Cache) openNext() bool {
	j := c.window.start()
	if j == nil {
		return false
	}

	c.unlock()
	for i := range j.slots {
		c.open(&j.slots[i])
	}
	c.mu.Lock()

	c.window.finish(j)
	c.finished.Signal()
	return true
}

// open decompresses a batch within its reservation. Any error is left for the reader to find again, with its own limit.
func (c *Cache) open(s *slot) {
	o := c.cfg.Options
	o.Limit, o.Buffer = min(o.Limit, s.limit), s.buffer

	err := c.cfg.Open(&s.it, s.batch, o)
	result := s.it.Decompressed()
	s.ok = err == nil && int64(cap(result)) <= s.size
	if s.ok {
		s.buffer, s.work = result, len(result)
	} else {
		s.it, s.work = record.Iterator{}, o.Limit
	}
	s.size = int64(cap(s.buffer))
}
