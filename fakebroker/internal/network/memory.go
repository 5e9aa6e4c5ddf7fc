package network

import (
	"container/list"
	"errors"
	"sync"
	"sync/atomic"
	"time"
)

// memory enforces queued.max.request.bytes over the frame buffers of all connections. The first keepBuffer bytes of
// each buffer do not count.
//
// A connection that needs more holds a claim until it has responded to that frame:
//
//	       grow                bytes are free, or           last byte
//	(none) ────> waiting ────> it is the oldest and ────> reading ────> complete ──drop──> (none)
//	                ^          all others wait too           │
//	                └───────────────── grow ─────────────────┘
//
// No claim is refused. Waiting claims are granted in the order in which their frames began. A reading claim that
// receives nothing for stallTime while others wait loses its connection. Between frames a connection keeps its buffer
// only while half of the memory is free, so idle connections cannot block busy ones.
//
// Known weakness: peers that send frames byte by byte never count as stalled, and can keep others waiting indefinitely.
type memory struct {
	mu      sync.Mutex
	limit   int64
	used    int64
	claims  list.List // of *claim, oldest first
	waiting int       // how many claims wait
	swept   time.Time // time of the last sweep
}

// stallTime is how long a partly read frame may hold memory without progress while others wait. Detection takes up to
// twice as long.
const stallTime = 10 * time.Second

var errStalled = errors.New("half a request, and no more of it for 10 s while others wait for its memory (queued.max.request.bytes)")

// A claim is one connection's share of the memory. memory.mu protects all fields but the first two.
type claim struct {
	abort func(error)   // closes the connection
	reads atomic.Uint32 // counts reads that returned bytes

	place    *list.Element // in memory.claims; nil while the claim is inactive
	more     int64         // bytes that it waits for; 0 if it does not wait
	granted  chan struct{} // closed when those bytes are granted
	complete bool          // the whole frame has been read
	seen     uint32        // reads at the last sweep
}

// grow charges more bytes to c. It blocks until they are available or stop is closed.
func (m *memory) grow(c *claim, more int64, stop <-chan struct{}) error {
	if more <= 0 {
		return nil
	}
	m.mu.Lock()
	if c.place == nil {
		c.place, c.complete = m.claims.PushBack(c), false
	}
	c.more = more
	m.waiting++
	m.grant()
	if c.more == 0 {
		m.mu.Unlock()
		return nil
	}
	c.granted = make(chan struct{})
	granted := c.granted
	m.mu.Unlock()
	tick := time.NewTicker(stallTime)
	defer tick.Stop()
	for {
		select {
		case <-granted:
			return nil
		case now := <-tick.C:
			m.sweep(now)
		case <-stop:
			m.mu.Lock()
			defer m.mu.Unlock()
			if c.more == 0 { // granted meanwhile
				m.used -= more
			} else {
				c.more = 0
				m.waiting--
			}
			m.grant()
			return errClosing
		}
	}
}

// grant serves waiting claims, oldest first, while memory is free. If all claims wait, the oldest may exceed the limit,
// which prevents a deadlock. m.mu must be held.
func (m *memory) grant() {
	for e := m.claims.Front(); e != nil && m.waiting > 0; e = e.Next() {
		c := e.Value.(*claim)
		if c.more == 0 {
			continue
		}
		if m.used+c.more > m.limit && m.waiting < m.claims.Len() {
			return
		}
		m.used += c.more
		c.more = 0
		c.seen = c.reads.Load() - 1 // it could not read while it waited
		m.waiting--
		if c.granted != nil {
			close(c.granted)
			c.granted = nil
		}
	}
}

// sweep closes the connections whose frames have made no progress since the last sweep.
func (m *memory) sweep(now time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if now.Sub(m.swept) < stallTime {
		return
	}
	m.swept = now
	for e := m.claims.Front(); e != nil; e = e.Next() {
		c := e.Value.(*claim)
		reads := c.reads.Load()
		if c.more == 0 && !c.complete && reads == c.seen {
			c.abort(errStalled)
		}
		c.seen = reads
	}
}

// markComplete records that c's whole frame has been read, so that sweep leaves c alone.
func (m *memory) markComplete(c *claim) {
	m.mu.Lock()
	c.complete = true
	m.mu.Unlock()
}

// done ends the claim c, whose buffer is charged with the given bytes. It reports whether the connection must free that
// buffer: if it offers to (gives), or if memory is short.
func (m *memory) done(c *claim, charged int64, gives bool) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if c.place != nil {
		m.claims.Remove(c.place)
		c.place = nil
	}
	gives = gives || m.waiting > 0 || m.used > m.limit/2
	if gives {
		m.used -= charged
	}
	m.grant()
	return gives
}

// inUse returns the bytes that are charged now.
func (m *memory) inUse() int64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.used
}
