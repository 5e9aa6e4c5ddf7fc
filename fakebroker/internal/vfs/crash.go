package vfs

import (
	"maps"
	"math/rand/v2"
	"slices"
)

// NewCrash returns an empty MemFS that remembers what has been made durable,
// for use with Crash.
func NewCrash() *MemFS { return &MemFS{layers: true} }

// Crash returns the state of the disk after a power failure now. All synced data survives, and rnd decides about the
// rest. With a nil rnd, nothing unsynced survives.
//
// Each directory keeps a random prefix of its unsynced changes. Each file keeps its synced bytes and a random prefix of
// later ones. Garbage (a torn append) or zeros (the length was written before the data) may follow, up to the next
// multiple of 512 bytes. An unsynced Reserve may or may not survive.
//
// m does not change, so one state can crash in many ways. The result is independent of m and counts as fully synced. m
// must come from NewCrash or Crash.
func (m *MemFS) Crash(rnd *rand.Rand) *MemFS {
	if !m.Crashes() {
		panic("vfs: Crash of a MemFS that was not made by NewCrash")
	}
	return m.crashCopy(&crash{rnd: rnd})
}

// Durable returns a copy in which everything is synced. The copy supports Crash.
func (m *MemFS) Durable() *MemFS { return m.crashCopy(&crash{whole: true}) }

func (m *MemFS) crashCopy(c *crash) *MemFS {
	m.mu.Lock()
	defer m.mu.Unlock()
	after := NewCrash()
	if m.root == nil {
		return after
	}
	c.clones, c.inodes = &after.clones, make(map[*inode]*inode)
	after.root = c.copyDir(m.root)
	return after
}

// Crashes reports whether Crash can be called.
func (m *MemFS) Crashes() bool { return m.layers }

// crash copies a tree as a power failure would leave it. A file with two names stays one file.
type crash struct {
	rnd    *rand.Rand
	whole  bool        // nothing is lost
	clones *cloneClock // of the result
	inodes map[*inode]*inode
}

// draw returns a random number below n. With a nil rnd it returns 0, the choice that loses most.
func (c *crash) draw(n int) int {
	if c.rnd == nil {
		return 0
	}
	return c.rnd.IntN(n)
}

func (c *crash) copyDir(d *directory) *directory {
	entries := make(map[string]any, len(d.entries))
	maps.Copy(entries, d.durable)
	for _, ch := range d.journal[:c.draw(len(d.journal)+1)] {
		ch.applyTo(entries)
	}
	if c.whole {
		entries = d.entries
	}
	out := &directory{layers: true, clones: c.clones, entries: make(map[string]any), durable: make(map[string]any)}
	for _, name := range slices.Sorted(maps.Keys(entries)) { // sorted, so that a seed repeats the random draws
		var v any
		switch e := entries[name].(type) {
		case *directory:
			v = c.copyDir(e)
		case *inode:
			v = c.inode(e)
		}
		out.entries[name], out.durable[name] = v, v
	}
	return out
}

func (c *crash) inode(n *inode) *inode {
	if done := c.inodes[n]; done != nil {
		return done
	}
	n.mu.RLock()
	defer n.mu.RUnlock()
	out := &inode{layers: true, state: state{modTime: n.modTime}, clones: c.clones}
	c.inodes[n] = out
	switch {
	case c.whole:
		out.copyFrom(n.blocks, n.size)
	case sameStart(n.durable, n.blocks):
		c.tail(out, n)
	case c.draw(2) == 0:
		out.copyFrom(n.durable, n.durableSize) // an unsynced rewrite or truncation is lost
	default:
		out.copyFrom(n.blocks, n.size)
	}
	out.reserved = n.reserved
	if n.reserved != n.durableReserved && c.draw(2) == 0 {
		out.reserved = n.durableReserved
	}
	out.durable = append([]block(nil), out.blocks...)
	out.durableSize = out.size
	out.durableReserved = out.reserved
	return out
}

// tail copies a file that only grew since its last Sync.
func (c *crash) tail(out, n *inode) {
	kept := n.durableSize
	if grown := n.size - n.durableSize; grown > 0 {
		kept += int64(c.draw(int(grown) + 1))
	}
	out.copyFrom(n.blocks, kept)
	if kept == n.size || c.rnd == nil {
		return
	}
	rest := int((512 - kept%512) % 512)
	switch c.rnd.IntN(4) {
	case 0:
		garbage := make([]byte, rest)
		for i := range garbage {
			garbage[i] = byte(c.rnd.Uint32())
		}
		out.appendLocked(garbage)
	case 1:
		out.appendLocked(make([]byte, rest))
	}
}

// sameStart reports whether now still begins with the bytes of durable. It compares addresses, because a rewrite
// replaces the block.
func sameStart(durable, now []block) bool {
	if len(now) < len(durable) {
		return false
	}
	for i, b := range durable {
		if len(b.data) > 0 && (len(now[i].data) < len(b.data) || &now[i].data[0] != &b.data[0]) {
			return false
		}
	}
	return true
}

// copyFrom fills an empty inode with the first size bytes of blocks.
func (n *inode) copyFrom(blocks []block, size int64) {
	for _, b := range blocks {
		if n.size == size {
			return
		}
		n.appendLocked(b.data[:min(int64(len(b.data)), size-n.size)])
	}
}
