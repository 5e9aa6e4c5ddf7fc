package vfs

import (
	"maps"
	"sync"
	"sync/atomic"
	"time"
)

// Clone returns an independent point-in-time copy of the file system. It copies no bytes: both sides share the existing
// blocks and write to new ones.
//
//	before    [aaaa][bbb·]      · is spare capacity, which an append fills in place
//	original  [aaaa][bbbc]      continues as before
//	clone     [aaaa][bbb][d]    takes the last block without its spare capacity
//
// Writers do not wait for the copy. The point in time is when the clone gets its generation number. A file or directory
// that changes between then and its copy first saves its old state for the clone. Locks and the record of what was
// synced are not copied.
func (m *MemFS) Clone() *MemFS {
	m.clones.one.Lock()
	defer m.clones.one.Unlock()
	out := NewMem()
	m.mu.Lock()
	m.clones.last++
	m.clones.running.Store(m.clones.last)
	root := m.root
	m.mu.Unlock()
	if root != nil {
		out.root = m.cloneDir(root, out, m.clones.last)
	}
	m.clones.running.Store(0)
	return out
}

func (m *MemFS) cloneDir(d *directory, out *MemFS, generation uint64) *directory {
	m.mu.Lock()
	entries := d.entriesAt(generation)
	m.mu.Unlock()
	for name, v := range entries {
		switch v := v.(type) {
		case *directory:
			entries[name] = m.cloneDir(v, out, generation)
		case *inode:
			n := new(inode)
			n.state = v.stateAt(generation, n.one[:0])
			n.shared, n.clones = n.size, &out.clones
			entries[name] = n
		}
	}
	return &directory{entries: entries, clones: &out.clones}
}

// cloneClock numbers the clones of a file system. Each change reads the generation of the running clone, which orders
// the change before or after that clone.
type cloneClock struct {
	one     sync.Mutex // held while a clone is made
	last    uint64
	running atomic.Uint64 // 0: none
}

// missing returns the generation of the running clone, and whether that clone still needs a file or directory. seen is
// the last generation that copied it.
func (c *cloneClock) missing(seen uint64) (generation uint64, ok bool) {
	generation = c.running.Load()
	return generation, generation != 0 && generation != seen
}

// entriesAt returns the directory's entries as of a clone generation. A clone calls it once. MemFS.mu must be held.
func (d *directory) entriesAt(generation uint64) map[string]any {
	if d.generation != generation {
		d.generation = generation
		return maps.Clone(d.entries)
	}
	entries := d.before
	d.before = nil
	return entries
}

// beginChange saves the old entries if a running clone needs them. Every change of the directory calls it first.
func (d *directory) beginChange() {
	if generation, ok := d.clones.missing(d.generation); ok {
		d.before, d.generation = maps.Clone(d.entries), generation
	}
}

// state is what a file holds at one moment.
type state struct {
	blocks  []block
	size    int64
	modTime time.Time

	reserved int64 // length set by Reserve; the bytes from size up to it read as zeros
}

// length returns the file size that a directory listing shows.
func (s *state) length() int64 { return max(s.size, s.reserved) }

// stateAt returns the file's state as of a clone generation. A clone calls it once. buf is optional storage for the
// block list.
func (n *inode) stateAt(generation uint64, buf []block) state {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.generation != generation {
		n.generation = generation
		return n.frozen(buf)
	}
	s := n.before
	n.before = state{}
	return s
}

// frozen returns a copy of the current state that later changes do not affect. n.mu must be held.
func (n *inode) frozen(buf []block) state {
	s := n.state
	s.blocks = append(buf, n.blocks...)
	if last := len(s.blocks) - 1; last >= 0 {
		data := s.blocks[last].data
		s.blocks[last].data = data[:len(data):len(data)]
	}
	return s
}

// beginChange saves the old state if a running clone needs it. Every change of the file calls it first, with n.mu held.
func (n *inode) beginChange() {
	if generation, ok := n.clones.missing(n.generation); ok {
		n.before, n.generation = n.frozen(nil), generation
	}
	n.modTime = time.Now()
}
