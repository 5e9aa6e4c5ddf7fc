package vfs

import (
	"io"
	"sort"
	"sync"
	"sync/atomic"

	"github.com/ottla-kafka/ottla/fakebroker/internal/heap"
)

// Block sizes of in-memory files. The first block fits the first write exactly, because many files are written once.
// Each further block is an eighth of the file's size, which limits the waste. Bytes shared with the source of a clone
// do not count for that. Files below smallFile grow by half, so that they do not fragment.
const (
	minBlock  = 512
	maxBlock  = 256 << 10
	smallFile = 64 << 10
)

// prepareFrom is how much data the process must hold before it maps memory ahead. An idle broker stays small.
const prepareFrom = 512 << 10

// block is a run of bytes at a fixed place of the file. Bytes within len(data)
// are never written again (truncation puts a new block in its
// place), so slices of them may be handed out.
type block struct {
	off  int64
	data []byte
}

// inode is the content of a file: shared by the name, by renames of it and by
// all open handles. mu is held for memory copies only.
type inode struct {
	mu sync.RWMutex
	state
	one    [1]block // inline storage for the block list of a short file
	shared int64    // bytes inherited from the source of a clone

	quota   *Quota // may be nil
	charged int64  // bytes that quota counts for this file

	clones     *cloneClock // of the file system
	generation uint64      // the last clone that has copied the state, or will find it in before
	before     state

	// If layers is set, the durable fields hold the state at the last Sync. Written bytes never change in place, so
	// keeping the slices is enough.
	layers          bool
	durable         []block
	durableSize     int64
	durableReserved int64 // reserved at the last Sync
}

// find returns the index of the block that holds offset off, or len(blocks) if off is at or after the end. n.mu must be
// held.
func (n *inode) find(off int64) int {
	if off >= n.size {
		return len(n.blocks)
	}
	return sort.Search(len(n.blocks), func(i int) bool {
		b := n.blocks[i]
		return b.off+int64(len(b.data)) > off
	})
}

// zeros backs the slices returned for preallocated space.
var zeros [4096]byte

func (n *inode) appendLocked(p []byte) {
	for len(p) > 0 {
		last := len(n.blocks) - 1
		if last < 0 || len(n.blocks[last].data) == cap(n.blocks[last].data) {
			n.grow(len(p))
			last = len(n.blocks) - 1
		}
		b := &n.blocks[last]
		k := min(len(p), cap(b.data)-len(b.data))
		b.data = append(b.data, p[:k]...)
		n.size += int64(k)
		p = p[k:]
	}
}

// grow adds an empty block with capacity for at least want bytes.
func (n *inode) grow(want int) {
	size, own := want, n.size-n.shared
	switch {
	case own <= 0:
	case own < smallFile:
		size = max(want, minBlock, int(own/2))
	default:
		size = max(want, int(min(own/8, maxBlock)))
	}
	if n.blocks == nil {
		n.blocks = n.one[:0]
	}
	data := make([]byte, 0, size)
	if ProcessQuota.Used() >= prepareFrom {
		heap.Prepare(data)
	}
	n.blocks = append(n.blocks, block{off: n.size, data: data})
}

func (n *inode) truncate(size int64) {
	n.mu.Lock()
	defer n.mu.Unlock()
	defer n.account()
	n.beginChange()
	n.reserved, n.shared = 0, min(n.shared, size)
	if size >= n.size {
		n.extend(size)
		return
	}
	i := n.find(size)
	kept := append([]block(nil), n.blocks[:i]...) // durable may share the array
	if b := n.blocks[i]; b.off < size {
		k := size - b.off
		kept = append(kept, block{off: b.off, data: b.data[:k:k]})
	}
	n.blocks, n.size = kept, size
}

func (n *inode) extend(size int64) {
	for n.size < size {
		n.appendLocked(make([]byte, min(size-n.size, maxBlock)))
	}
}

func (n *inode) sync() {
	if !n.layers {
		return
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.durable = append([]block(nil), n.blocks...)
	n.durableSize, n.durableReserved = n.size, n.reserved
}

// memFile is a handle on an inode.
type memFile struct {
	n        *inode
	writable bool
	closed   atomic.Bool
	reserves atomic.Bool // this handle has called Reserve
}

func (m *memFile) check(write bool) error {
	switch {
	case m.closed.Load():
		return ErrClosed
	case write && !m.writable:
		return errReadOnly
	}
	return nil
}

func (m *memFile) ReadAt(p []byte, off int64) (int, error) {
	if err := m.check(false); err != nil {
		return 0, err
	}

	n := m.n
	n.mu.RLock()
	defer n.mu.RUnlock()
	done := 0
	for i := n.find(off); done < len(p) && i < len(n.blocks); i++ {
		b := n.blocks[i]
		done += copy(p[done:], b.data[off+int64(done)-b.off:])
	}
	if zeros := min(int64(len(p)-done), n.reserved-off-int64(done)); zeros > 0 {
		clear(p[done : done+int(zeros)])
		done += int(zeros)
	}
	if done < len(p) {
		return done, io.EOF
	}
	return done, nil
}

// Slices implements Slicer. It works on a closed handle too: the bytes stay.
func (m *memFile) Slices(dst [][]byte, off int64, length int) [][]byte {
	n := m.n
	n.mu.RLock()
	defer n.mu.RUnlock()
	for i := n.find(off); length > 0 && i < len(n.blocks); i++ {
		b := n.blocks[i]
		s := b.data[off-b.off:]
		if len(s) > length {
			s = s[:length]
		}
		dst = append(dst, s[:len(s):len(s)])
		off += int64(len(s))
		length -= len(s)
	}
	for left := min(int64(length), n.reserved-off); left > 0; left -= int64(len(zeros)) {
		k := min(left, int64(len(zeros)))
		dst = append(dst, zeros[:k:k])
	}
	return dst
}

// Append implements File. The handle that called Reserve overwrites the preallocated zeros; others write after them.
func (m *memFile) Append(p []byte) (int, error) {
	if err := m.check(true); err != nil {
		return 0, err
	}

	n := m.n
	n.mu.Lock()
	defer n.mu.Unlock()
	n.beginChange()
	if !m.reserves.Load() {
		n.extend(n.length())
	}
	n.appendLocked(p)
	n.account()
	return len(p), nil
}

func (m *memFile) Truncate(size int64) error {
	if err := m.check(true); err != nil {
		return err
	}
	m.n.truncate(size)
	return nil
}

func (m *memFile) Reserve(size int64) error {
	if err := m.check(true); err != nil {
		return err
	}
	m.reserves.Store(true)

	n := m.n
	n.mu.Lock()
	defer n.mu.Unlock()
	n.beginChange()
	n.reserved = size
	return nil
}

func (m *memFile) Sync() error {
	if err := m.check(false); err != nil {
		return err
	}
	m.n.sync()
	return nil
}

func (m *memFile) Size() int64 {
	m.n.mu.RLock()
	defer m.n.mu.RUnlock()
	if m.reserves.Load() {
		return m.n.size
	}
	return m.n.length()
}

func (m *memFile) Close() error {
	if m.closed.Swap(true) {
		return ErrClosed
	}
	return nil
}
