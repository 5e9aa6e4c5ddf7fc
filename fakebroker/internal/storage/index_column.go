package storage

import (
	"errors"
	"fmt"
	"io"
	"sort"

	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
)

// column is one of a segment's three indexes. Saved entries are looked up in the file, so a broker's memory does not
// grow with its logs. The newest entries are only in memory.
//
//	        ┌──────────── file ────────────┐
//	entry   0 ...                     filed
//	        0 ...        first ...                len
//	                     └──────── tail ────────┘
//
// A column is a value: a copy does not change when entries are added. The last entry is always in memory.
//
// Its operations are functions. As methods, Go would compile them again in every package that can reach a Log.
type column[E comparable] struct {
	form        *entryFormat[E]
	filed       int  // number of valid entries in the file; -1 if the file must be rewritten
	first       int  // number of entries that are only in the file
	tail        []E  // the entries from first on
	last        E    // the zero entry if there is none
	hasExcess   bool // the file has bytes after its valid entries
	truncations int  // how often saved entries were truncated; part of the cache key
}

// entryFormat is the file format of an index's entries.
type entryFormat[E comparable] struct {
	suffix string
	size   int
	put    func([]byte, []E) []byte
	get    func([]byte) E
}

func (c *column[E]) len() int { return c.first + len(c.tail) }

func (c *column[E]) add(e E) { c.tail, c.last = append(c.tail, e), e }

// floorEntry returns the last entry whose key is at most wanted, or false. Keys are ascending. If the file is missing
// or too short, the error is an errCorruptIndex.
func floorEntry[E comparable](c *column[E], in *place, key func(E) int64, wanted int64) (e E, ok bool, err error) {
	if len(c.tail) > 0 && key(c.tail[0]) <= wanted {
		i := sort.Search(len(c.tail), func(i int) bool { return key(c.tail[i]) > wanted })
		return c.tail[i-1], true, nil
	}
	if c.first == 0 {
		return e, false, nil
	}
	if len(c.tail) == 0 && key(c.last) <= wanted {
		return c.last, true, nil
	}
	e, n, err := searchColumnFile(c, in, key, wanted)
	return e, n > 0, err
}

// searchColumnFile is floorEntry for the entries that are only in the file. n is the number of entries whose key is
// at most wanted, and e is the last of them. Keys are spread about evenly, so interpolation nearly always finds the
// right block or its neighbour.
func searchColumnFile[E comparable](c *column[E], in *place, key func(E) int64, wanted int64) (e E, n int, err error) {
	per := indexBlock / c.form.size
	from, to := 0, (c.first+per-1)/per // the range of candidate blocks
	var low, high int64                // the keys at both ends of that range
	for probe := 0; from < to; probe++ {
		at := from + (to-from)/2
		if probe == 0 {
			at = 0 // the first block has the lowest key, and is usually cached
		} else if probe < 4 && high > low && wanted < high {
			at = from + min(to-from-1, int(float64(to-from)*(float64(wanted)-float64(low))/(float64(high)-float64(low))))
		}
		b, err := columnBlock(c, in, at)
		if err != nil {
			return e, 0, err
		}
		count := min(per, c.first-at*per)
		i := sort.Search(count, func(i int) bool { return key(c.form.get(b[i*c.form.size:])) > wanted })
		if i > 0 {
			e, n = c.form.get(b[(i-1)*c.form.size:]), at*per+i
		}
		if probe == 0 {
			high = key(c.last)
		}
		switch {
		case i == 0:
			to, high = at, key(c.form.get(b))
		case i == count:
			from, low = at+1, key(e)
		default:
			return e, n, nil
		}
	}
	return e, n, nil
}

// eachEntry calls yield with the entries whose key is above a value, until it returns false.
func eachEntry[E comparable](c *column[E], in *place, key func(E) int64, above int64, yield func(E) bool) error {
	i := 0
	if c.first > 0 {
		var err error
		_, i, err = searchColumnFile(c, in, key, above)
		if err != nil {
			return err
		}
	}
	for per := indexBlock / c.form.size; i < c.first; {
		b, err := columnBlock(c, in, i/per)
		if err != nil {
			return err
		}
		for end := min(c.first, (i/per+1)*per); i < end; i++ {
			if !yield(c.form.get(b[i%per*c.form.size:])) {
				return nil
			}
		}
	}
	for _, e := range c.tail {
		if key(e) > above && !yield(e) {
			return nil
		}
	}
	return nil
}

// columnBlock returns the valid entries in one block of the file, from the cache if possible.
func columnBlock[E comparable](c *column[E], in *place, at int) ([]byte, error) {
	per := indexBlock / c.form.size
	count := min(per, c.first-at*per)
	if b := in.cache.get(in, c.form.suffix, c.truncations, at); len(b) >= count*c.form.size {
		return b, nil
	}
	f, err := openColumnFile(c, in)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	b := make([]byte, count*c.form.size)
	if err := readColumnFile(c, f, b, at*per); err != nil {
		return nil, err
	}
	in.cache.put(in, c.form.suffix, c.truncations, at, b)
	return b, nil
}

// openColumnFile opens the file for reading.
func openColumnFile[E comparable](c *column[E], in *place) (vfs.File, error) {
	f, err := in.fs.Open(in.file(c.form.suffix), vfs.ReadOnly)
	if errors.Is(err, vfs.ErrNotExist) {
		return nil, errors.Join(errCorruptIndex, err)
	}
	return f, err
}

// readColumnFile fills b with the file's entries from number i on.
func readColumnFile[E comparable](c *column[E], f vfs.File, b []byte, i int) error {
	at := int64(i) * int64(c.form.size)
	if n, err := f.ReadAt(b, at); n < len(b) {
		if err == io.EOF {
			return fmt.Errorf("%w: %s ends at %d, before %d", errCorruptIndex, c.form.suffix, at+int64(n), at+int64(len(b)))
		}
		return err
	}
	return nil
}

// allEntries returns every entry.
func allEntries[E comparable](c *column[E], in *place) ([]E, error) {
	if c.first == 0 {
		return c.tail, nil
	}
	f, err := openColumnFile(c, in)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	b := make([]byte, c.first*c.form.size)
	if err := readColumnFile(c, f, b, 0); err != nil {
		return nil, err
	}
	entries := make([]E, 0, c.len())
	for ; len(b) > 0; b = b[c.form.size:] {
		entries = append(entries, c.form.get(b))
	}
	return append(entries, c.tail...), nil
}

// loadAllEntries reads the entries that are only in the file into memory.
func loadAllEntries[E comparable](c *column[E], in *place) error {
	entries, err := allEntries(c, in)
	if err == nil {
		c.first, c.tail = 0, entries
	}
	return err
}

// openColumn counts the entries of an index file. It reads only the last entry, unless Kafka's preallocation has left
// zeros at the end.
func openColumn[E comparable](in *place, form *entryFormat[E]) (c column[E], err error) {
	c.form = form
	f, err := openColumnFile(&c, in)
	if err != nil {
		return c, err
	}
	defer f.Close()
	if f.Size()%int64(form.size) != 0 {
		return c, fmt.Errorf("%w: %s has %d bytes, no multiple of %d", errCorruptIndex, form.suffix, f.Size(), form.size)
	}
	n := int(f.Size() / int64(form.size))
	if n == 0 {
		return c, nil
	}
	var zero E
	b := make([]byte, form.size)
	if err := readColumnFile(&c, f, b, n-1); err != nil {
		return c, err
	}
	c.last = form.get(b)
	if c.last == zero && n > 1 {
		n = sort.Search(n, func(i int) bool {
			err = errors.Join(err, readColumnFile(&c, f, b, i))
			return form.get(b) == zero
		})
		c.hasExcess = true
		if n > 0 && err == nil {
			err = readColumnFile(&c, f, b, n-1)
			c.last = form.get(b)
		}
	}
	c.filed, c.first = n, n
	return c, err
}

// loadColumn reads a file into memory, up to the first bad entry.
func loadColumn[E comparable](c *column[E], in *place, parse func([]byte) ([]E, error)) error {
	b, err := vfs.ReadFile(in.fs, in.file(c.form.suffix))
	if errors.Is(err, vfs.ErrNotExist) {
		return errors.Join(errCorruptIndex, err)
	}
	if err != nil {
		return err
	}
	c.tail, _ = parse(b[:len(b)-len(b)%c.form.size])
	c.filed, c.hasExcess = len(c.tail), len(b) != len(c.tail)*c.form.size
	if c.filed > 0 {
		c.last = c.tail[c.filed-1]
	}
	return nil
}

// truncateColumn drops the entries whose key is greater than above. The next save truncates the file.
func truncateColumn[E comparable](c *column[E], in *place, key func(E) int64, above int64) error {
	if c.len() == 0 || key(c.last) <= above {
		return nil
	}
	i := sort.Search(len(c.tail), func(i int) bool { return key(c.tail[i]) > above })
	c.tail = c.tail[:i:i] // no spare capacity: a reader may still be searching the old entries
	if i > 0 {
		c.last = c.tail[i-1]
	} else {
		var zero E
		c.last = zero
		if c.first > 0 {
			var err error
			c.last, c.first, err = searchColumnFile(c, in, key, above)
			if err != nil {
				return err
			}
		}
	}
	if c.filed > c.len() {
		c.filed, c.hasExcess = c.len(), true
		c.truncations++
	}
	return nil
}

// saveColumn appends the unsaved entries to the file, and returns the updated column. It creates the file even for
// an empty index.
func saveColumn[E comparable](c column[E], in *place, suffix string, durable bool) (column[E], error) {
	if c.filed == c.len() && c.filed > 0 && !c.hasExcess {
		return c, nil
	}
	f, err := in.fs.Open(in.file(c.form.suffix)+suffix, vfs.Create)
	if err != nil {
		return c, err
	}
	keep := max(c.filed, 0)
	switch have := int64(keep) * int64(c.form.size); {
	case f.Size() > have:
		err = f.Truncate(have)
	case f.Size() < have && c.first > 0:
		err = fmt.Errorf("%w: %s has %d bytes, %d were written", errCorruptIndex, c.form.suffix, f.Size(), have)
	case f.Size() < have:
		err, keep = f.Truncate(0), 0
	}
	if err == nil && keep < c.len() {
		_, err = f.Append(c.form.put(nil, c.tail[keep-c.first:]))
	}
	if err == nil && durable {
		err = f.Sync()
	}
	err = errors.Join(err, f.Close())
	if err == nil {
		c.filed, c.hasExcess = c.len(), false
	}
	return c, err
}

// replaceColumn rewrites the file atomically. Otherwise a power cut could leave an empty file, which would pass for
// an index without entries.
func replaceColumn[E comparable](c column[E], in *place, durable bool) (column[E], error) {
	entries, err := allEntries(&c, in)
	if err == nil {
		err = vfs.WriteFileAtomic(in.fs, in.file(c.form.suffix), c.form.put(nil, entries), durable)
	}
	if err == nil {
		c.filed, c.hasExcess = c.len(), false
	}
	return c, err
}

// markSaved adopts the file state from a copy that was saved, and frees the entries that the file now has.
func markSaved[E comparable](c *column[E], saved column[E]) {
	c.filed, c.hasExcess = saved.filed, saved.hasExcess
	if known := max(c.filed, 0); known > c.first {
		c.tail = append([]E(nil), c.tail[known-c.first:]...)
		c.first = known
	}
}
