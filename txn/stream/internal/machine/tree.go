package machine

import (
	"encoding/binary"
	"slices"
)

// tree is a B+ tree of rows. It does not merge nodes, and only removes empty ones: rows here expire in bulk.
type tree struct {
	// entries are the rows of a leaf. In an inner node, entries[i] is a lower bound of children[i], for i > 0.
	entries  []entry
	children []*tree
}

// entry has the first eight bytes of a row's key, so that most comparisons do not touch the row.
type entry struct {
	prefix uint64
	row    *row
}

const maxEntries = 63

// anyKey lets a search take bytes without copying them to a string.
type anyKey interface{ string | []byte }

func prefixOf[K anyKey](key K) uint64 {
	if len(key) >= 8 {
		return binary.BigEndian.Uint64([]byte(key[:8]))
	}
	var b [8]byte
	copy(b[:], key)
	return binary.BigEndian.Uint64(b[:])
}

// search returns the index of the first entry that is not below key.
func search[K anyKey](entries []entry, prefix uint64, key K) (i int, found bool) {
	for end := len(entries); i < end; {
		middle := int(uint(i+end) >> 1)
		if e := entries[middle]; e.prefix < prefix || (e.prefix == prefix && e.row.key < string(key)) {
			i = middle + 1
		} else {
			end = middle
		}
	}
	return i, i < len(entries) && entries[i].prefix == prefix && entries[i].row.key == string(key)
}

// child returns the index of the child that may hold key.
func child[K anyKey](t *tree, prefix uint64, key K) int {
	i, found := search(t.entries[1:], prefix, key)
	if found {
		return i + 1
	}
	return i
}

// spot is the place in a leaf that a key has, or would have. It is valid until the tree changes.
type spot struct {
	leaf  *tree
	index int
}

// find returns the row of a key or nil, and its spot.
func (t *tree) find(key []byte) (*row, spot) {
	prefix := prefixOf(key)
	for t.children != nil {
		t = t.children[child(t, prefix, key)]
	}
	i, found := search(t.entries, prefix, key)
	if !found {
		return nil, spot{t, i}
	}
	return t.entries[i].row, spot{t, i}
}

// insertAt is insert without a second search, unless the leaf is full.
func (t *tree) insertAt(at spot, r *row) {
	if len(at.leaf.entries) == maxEntries {
		t.insert(r)
		return
	}
	at.leaf.entries = slices.Insert(at.leaf.entries, at.index, entry{prefixOf(r.key), r})
}

// removeAt is remove without a second search, unless the leaf becomes empty.
func (t *tree) removeAt(at spot, r *row) {
	if len(at.leaf.entries) == 1 {
		t.remove(r.key)
		return
	}
	at.leaf.entries = slices.Delete(at.leaf.entries, at.index, at.index+1)
}

// insert adds a row whose key is not in the tree.
func (t *tree) insert(r *row) {
	if right := t.add(entry{prefixOf(r.key), r}); right != nil {
		left := *t
		*t = tree{entries: []entry{left.entries[0], right.entries[0]}, children: []*tree{&left, right}}
	}
}

// add inserts e. If the node overflows, it returns the upper half.
func (t *tree) add(e entry) (right *tree) {
	if t.children == nil {
		i, _ := search(t.entries, e.prefix, e.row.key)
		t.entries = slices.Insert(t.entries, i, e)
	} else {
		i := child(t, e.prefix, e.row.key)
		if split := t.children[i].add(e); split != nil {
			t.entries = slices.Insert(t.entries, i+1, split.entries[0])
			t.children = slices.Insert(t.children, i+1, split)
		}
	}

	if len(t.entries) <= maxEntries {
		return nil
	}
	const half = maxEntries / 2
	right = &tree{entries: append(make([]entry, 0, maxEntries+1), t.entries[half:]...)}
	t.entries = slices.Delete(t.entries, half, len(t.entries))
	if t.children != nil {
		right.children = slices.Clone(t.children[half:])
		t.children = slices.Delete(t.children, half, len(t.children))
	}
	return right
}

func (t *tree) remove(key string) {
	prefix := prefixOf(key)
	if t.children == nil {
		if i, found := search(t.entries, prefix, key); found {
			t.entries = slices.Delete(t.entries, i, i+1)
		}
		return
	}
	i := child(t, prefix, key)
	t.children[i].remove(key)
	if len(t.children[i].entries) > 0 {
		return
	}
	t.entries, t.children = slices.Delete(t.entries, i, i+1), slices.Delete(t.children, i, i+1)
	if len(t.children) == 0 {
		t.children = nil
	}
}

// ascend yields the rows from one key up to but not including the other, in order. It reports whether more may follow.
func (t *tree) ascend(from, to string, yield func(*row) bool) bool {
	prefix := prefixOf(from)
	if t.children == nil {
		i, _ := search(t.entries, prefix, from)
		end := prefixOf(to)
		for _, e := range t.entries[i:] {
			pastEnd := e.prefix > end || (e.prefix == end && e.row.key >= to)
			if pastEnd || !yield(e.row) {
				return false
			}
		}
		return true
	}
	for _, c := range t.children[child(t, prefix, from):] {
		if !c.ascend(from, to, yield) {
			return false
		}
		from = ""
	}
	return true
}
