package vfs

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"
)

var (
	errReadOnly = errors.New("vfs: file is opened read-only")
	errNotDir   = errors.New("not a directory")
	errIsDir    = errors.New("is a directory")
	errNotEmpty = errors.New("directory not empty")
)

// MemFS is an in-memory file system with the semantics of OSFS. One from NewCrash also tracks which data was synced.
// The zero value is empty and ready. It is safe for concurrent use.
type MemFS struct {
	mu     sync.Mutex // guards the tree and the locks; never held while waiting
	root   *directory
	locks  map[string]bool
	layers bool       // track synced state for Crash, which costs memory
	clones cloneClock // numbers the clones
	quota  *Quota     // counts the bytes of the files; may be nil
}

// directory is a directory of a MemFS. Its entries are *directory or *inode.
type directory struct {
	entries map[string]any

	layers  bool           // as MemFS.layers
	durable map[string]any // entries at the last SyncDir
	journal []change       // what changed since

	clones     *cloneClock // of the file system
	generation uint64      // the last clone that has copied the entries, or will find them in before
	before     map[string]any
}

// change is one atomic change of a directory's entries: up to two names and their new values. A nil value removes the
// name. A rename within the directory uses both.
type change struct {
	names  [2]string
	values [2]any
}

// NewMem returns an empty file system in memory.
func NewMem() *MemFS { return &MemFS{} }

func (m *MemFS) newDir() *directory { return &directory{layers: m.layers, clones: &m.clones} }

func (d *directory) set(name string, v any) {
	d.apply(change{names: [2]string{name}, values: [2]any{v}})
}

func (d *directory) apply(c change) {
	d.beginChange()
	if d.entries == nil {
		d.entries = make(map[string]any)
	}
	if d.layers {
		d.journal = append(d.journal, c)
	}
	c.applyTo(d.entries)
}

// applyTo applies the change to a set of entries.
func (c change) applyTo(entries map[string]any) {
	for i, name := range c.names {
		switch {
		case name == "":
		case c.values[i] == nil:
			delete(entries, name)
		default:
			entries[name] = c.values[i]
		}
	}
}

// walk returns the directory that holds name, and name's last element. m.mu must be held.
func (m *MemFS) walk(op, name string) (*directory, string, error) {
	if m.root == nil {
		m.root = m.newDir()
	}
	dir := m.root
	name = clean(name)
	for {
		i := strings.IndexByte(name, '/')
		if i < 0 {
			return dir, name, nil
		}
		next, ok := dir.entries[name[:i]].(*directory)
		if !ok {
			return nil, "", pathError(op, name, ErrNotExist)
		}
		dir, name = next, name[i+1:]
	}
}

// clean turns any spelling of a path into a/b/c; the root is ".".
func clean(name string) string {
	if isClean(name) {
		return name
	}
	name = path.Clean(filepath.ToSlash(name))
	name = strings.TrimPrefix(name, "/")
	if name == "" {
		return "."
	}
	return name
}

// isClean is a fast check that a path needs no cleaning.
func isClean(name string) bool {
	last := byte('/')
	for i := range len(name) {
		c := name[i]
		if c == '\\' || (last == '/' && (c == '/' || c == '.')) {
			return false
		}
		last = c
	}
	return last != '/'
}

func pathError(op, name string, err error) error {
	return &fs.PathError{Op: op, Path: name, Err: err}
}

// dir returns the directory with the given name. m.mu must be held.
func (m *MemFS) dir(op, name string) (*directory, error) {
	d, last, err := m.walk(op, name)
	if err != nil {
		return nil, err
	}
	if last == "." {
		return d, nil
	}
	switch v := d.entries[last].(type) {
	case *directory:
		return v, nil
	case *inode:
		return nil, pathError(op, name, errNotDir)
	default:
		return nil, pathError(op, name, ErrNotExist)
	}
}

// Open implements FS.
func (m *MemFS) Open(name string, flag Flag) (File, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	d, last, err := m.walk("open", name)
	if err != nil {
		return nil, err
	}
	file := &memFile{writable: flag&(ReadWrite|Create) != 0}
	switch v := d.entries[last].(type) {
	case *directory:
		return nil, pathError("open", name, errIsDir)
	case *inode:
		if flag&Exclusive != 0 {
			return nil, pathError("open", name, ErrExist)
		}
		file.n = v
		if flag&Truncated != 0 {
			v.truncate(0)
		}
	default:
		if flag&Create == 0 || last == "." {
			return nil, pathError("open", name, ErrNotExist)
		}
		file.n = &inode{state: state{modTime: time.Now()}, clones: &m.clones, layers: m.layers, quota: m.quota}
		d.set(last, file.n)
	}
	return file, nil
}

// Rename implements FS.
func (m *MemFS) Rename(oldName, newName string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	from, oldLast, err := m.walk("rename", oldName)
	if err != nil {
		return err
	}
	to, newLast, err := m.walk("rename", newName)
	if err != nil {
		return err
	}
	v := from.entries[oldLast]
	if v == nil {
		return pathError("rename", oldName, ErrNotExist)
	}
	if old := to.entries[newLast]; old == v {
		return nil
	} else if _, isDir := old.(*directory); isDir {
		return pathError("rename", newName, ErrExist)
	}
	m.discharge(to.entries[newLast])
	if from == to {
		from.apply(change{names: [2]string{oldLast, newLast}, values: [2]any{nil, v}})
		return nil
	}
	to.set(newLast, v)
	from.set(oldLast, nil)
	return nil
}

// Remove implements FS.
func (m *MemFS) Remove(name string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	d, last, err := m.walk("remove", name)
	if err != nil {
		return err
	}
	v := d.entries[last]
	if v == nil {
		return pathError("remove", name, ErrNotExist)
	}
	if sub, ok := v.(*directory); ok && len(sub.entries) > 0 {
		return pathError("remove", name, errNotEmpty)
	}
	m.discharge(v)
	d.set(last, nil)
	return nil
}

// RemoveAll implements FS.
func (m *MemFS) RemoveAll(name string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	d, last, err := m.walk("remove", name)
	if err != nil {
		return nil // a parent is missing
	}
	if v := d.entries[last]; v != nil {
		m.discharge(v)
		d.set(last, nil)
	}
	return nil
}

// discharge removes a deleted file or directory from the quota. m.mu must be held.
func (m *MemFS) discharge(entry any) {
	if m.quota != nil {
		charge(entry, nil)
	}
}

// List implements FS.
func (m *MemFS) List(dir string) ([]Info, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	d, err := m.dir("list", dir)
	if err != nil {
		return nil, err
	}
	infos := make([]Info, 0, len(d.entries))
	for name, v := range d.entries {
		infos = append(infos, describe(name, v))
	}
	slices.SortFunc(infos, func(a, b Info) int { return strings.Compare(a.Name, b.Name) })
	return infos, nil
}

func describe(name string, v any) Info {
	if _, ok := v.(*directory); ok {
		return Info{Name: name, Dir: true}
	}
	n := v.(*inode)
	n.mu.RLock()
	defer n.mu.RUnlock()
	return Info{Name: name, Size: n.length(), Shared: n.shared, ModTime: n.modTime}
}

// Stat implements FS.
func (m *MemFS) Stat(name string) (Info, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	d, last, err := m.walk("stat", name)
	if err != nil {
		return Info{}, err
	}
	if last == "." {
		return describe(".", d), nil
	}
	v := d.entries[last]
	if v == nil {
		return Info{}, pathError("stat", name, ErrNotExist)
	}
	return describe(last, v), nil
}

// Mkdir implements FS.
func (m *MemFS) Mkdir(dir string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	d, last, err := m.walk("mkdir", dir)
	if err != nil {
		return err
	}
	if last == "." || d.entries[last] != nil {
		return pathError("mkdir", dir, ErrExist)
	}
	d.set(last, m.newDir())
	return nil
}

// MkdirAll implements FS.
func (m *MemFS) MkdirAll(dir string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.root == nil {
		m.root = m.newDir()
	}
	d := m.root
	for part := range strings.SplitSeq(clean(dir), "/") {
		if part == "." {
			continue
		}
		switch v := d.entries[part].(type) {
		case *directory:
			d = v
		case *inode:
			return pathError("mkdir", dir, errNotDir)
		default:
			sub := m.newDir()
			d.set(part, sub)
			d = sub
		}
	}
	return nil
}

// SyncDir implements FS.
func (m *MemFS) SyncDir(dir string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	d, err := m.dir("sync", dir)
	if err != nil {
		return err
	}
	d.sync()
	return nil
}

func (d *directory) sync() {
	if d.layers && d.durable == nil {
		d.durable = make(map[string]any, len(d.entries))
	}
	for _, c := range d.journal {
		c.applyTo(d.durable)
	}
	clear(d.journal) // removed files are garbage now
	d.journal = d.journal[:0]
}

// Lock implements FS.
func (m *MemFS) Lock(name string) (io.Closer, error) {
	f, err := m.Open(name, Create)
	if err != nil {
		return nil, err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.locks == nil {
		m.locks = make(map[string]bool)
	}
	key := clean(name)
	if m.locks[key] {
		return nil, fmt.Errorf("lock %s: %w", name, ErrLocked)
	}
	m.locks[key] = true
	return &memLock{fs: m, key: key, f: f}, nil
}

type memLock struct {
	fs  *MemFS
	key string
	f   File
}

func (l *memLock) Close() error {
	l.fs.mu.Lock()
	delete(l.fs.locks, l.key)
	l.fs.mu.Unlock()
	return l.f.Close()
}
