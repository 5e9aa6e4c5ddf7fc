package pebblestore

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"syscall"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// database is the subdirectory with Pebble's files. Its name marks the directory as ours, and has the format's version.
const database = "ottla-state-1"

// Open opens the Store in a directory, and creates both if necessary. It refuses a directory that is open already, or
// that has other files.
func Open(dir string, opts ...Option) (*Store, error) {
	c := config{memory: defaultMemory, fs: vfs.Default}
	for _, o := range opts {
		if o != nil {
			o(&c)
		}
	}
	if c.memory < minMemory {
		return nil, fmt.Errorf("pebblestore: Memory is %d bytes, and must be at least %d (4 MiB)", c.memory, minMemory)
	}
	if dir == "" {
		return nil, errors.New("pebblestore: the name of the directory is empty")
	}
	h := newHealth(dir, cmp.Or(c.log, slog.Default()))
	path, err := prepare(dir)
	if err != nil {
		return nil, h.wrap(err)
	}
	s := &Store{health: h, writer: make(chan struct{}, 1), closing: make(chan struct{}), closed: make(chan struct{})}
	o := c.pebble(h)
	o.EventListener.FlushEnd = func(pebble.FlushInfo) { s.flushed.Store(true) }
	s.db, err = pebble.Open(path, o)
	if err != nil {
		return nil, h.check(openError(err))
	}
	s.applied, err = lastCall(s.db)
	if h.check(err) != nil {
		_ = s.db.Close() // the first failure says more
		return nil, h.err()
	}
	go s.closeWhenDone() // ends with Close or a failure
	return s, nil
}

// prepare creates the database's directory. It returns a path without links, because Pebble knows the locks of its own
// process only by their paths.
func prepare(dir string) (string, error) {
	entries, _ := os.ReadDir(dir) // MkdirAll says what is wrong
	for _, e := range entries {
		// Volumes, file servers and file managers add entries of their own.
		name := e.Name()
		harmless := name == "lost+found" || name == ".snapshot" || name == ".DS_Store"
		if name != database && !harmless {
			return "", fmt.Errorf("the directory has other files, such as %q: use a new or empty one", name)
		}
	}
	path := filepath.Join(dir, database)
	if err := os.MkdirAll(path, 0o700); err != nil {
		return "", fmt.Errorf("%w: use a directory that the process can write to, on a disk with room", err)
	}
	path, err := filepath.Abs(path)
	if err != nil {
		return "", err
	}
	return filepath.EvalSymlinks(path)
}

// openError marks damage, which Pebble often does not. It is all that the operating system has not caused, and a
// missing file.
func openError(err error) error {
	_, ofSystem := errors.AsType[syscall.Errno](err)
	if errors.Is(err, errLocked) || (ofSystem && !errors.Is(err, fs.ErrNotExist)) {
		return err
	}
	return damaged(err)
}
