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
	m.cuts.one.Lock()
	defer m.cuts.one.Unlock()
	out := NewMem()
	m.mu.Lock()
	m.cuts.last++
	m.cuts.running.Store(m.cuts.last)
	root := m.root
	m.mu.Unlock()
	if root != nil {
		out.root = m.cloneFolder(root, out, m.cuts.last)
	}
	m.cuts.running.Store(0)
	return out
}

func (m *MemFS) cloneFolder(d *folder, out *MemFS, cut uint64) *folder {
	m.mu.Lock()
	entries := d.at(cut)
	m.mu.Unlock()
	for name, v := range entries {
		switch v := v.(type) {
		case *folder:
			entries[name] = m.cloneFolder(v, out, cut)
		case *inode:
			n := new(inode)
			n.state = v.at(cut, n.one[:0])
			n.shared, n.cuts = n.size, &out.cuts
			entries[name] = n
		}
	}
	return &folder{entries: entries, cuts: &out.cuts}
}

// cloneClock numbers the clones of a file system. Each change reads the generation of the running clone, which orders
// the change before or after that clone.
type cuts struct {
	one     sync.Mutex // held while a clone is made
	last    uint64
	running atomic.Uint64 // 0: none
}

// missing returns the generation of the running clone, and whether that clone still needs a file or directory. seen is
// the last generation that copied it.
func (c *cuts) missing(seen uint64) (cut uint64, ok bool) {
	cut = c.running.Load()
	return cut, cut != 0 && cut != seen
}

// entriesAt returns the directory's entries as of a clone generation. A clone calls it once. MemFS.mu must be held.
func (d *folder) at(cut uint64) map[string]any {
	if d.cut != cut {
		d.cut = cut
		return maps.Clone(d.entries)
	}
	entries := d.before
	d.before = nil
	return entries
}

// beginChange saves the old entries if a running clone needs them. Every change of the directory calls it first.
func (d *folder) change() {
	if cut, ok := d.cuts.missing(d.cut); ok {
		d.before, d.cut = maps.Clone(d.entries), cut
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
func (n *inode) at(cut uint64, room []block) state {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.cut != cut {
		n.cut = cut
		return n.frozen(room)
	}
	s := n.before
	n.before = state{}
	return s
}

// frozen returns a copy of the current state that later changes do not affect. n.mu must be held.
func (n *inode) frozen(room []block) state {
	s := n.state
	s.blocks = append(room, n.blocks...)
	if last := len(s.blocks) - 1; last >= 0 {
		data := s.blocks[last].data
		s.blocks[last].data = data[:len(data):len(data)]
	}
	return s
}

// beginChange saves the old state if a running clone needs it. Every change of the file calls it first, with n.mu held.
func (n *inode) change() {
	if cut, ok := n.cuts.missing(n.cut); ok {
		n.before, n.cut = n.frozen(nil), cut
	}
	n.modTime = time.Now()
}
