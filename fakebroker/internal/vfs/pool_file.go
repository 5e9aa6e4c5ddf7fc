//go:build !windows

package vfs

import (
	"container/list"
	"errors"
	"io/fs"
	"os"
	"sync"
	"syscall"
)

// pooledFile is a file of a pool. It has a descriptor during calls, and between them as long as the pool can afford it.
type pooledFile struct {
	pool   *pool
	serial uint64

	// Guarded by the lock of the pool.
	name  *pathNode     // nil when the file has lost its name
	place *list.Element // in pool.held

	mu     sync.Mutex // held while the descriptor is opened or closed, not during calls
	mode   int
	raw    *os.File    // nil while the descriptor is closed
	was    fs.FileInfo // of the last descriptor
	users  int
	used   bool
	closed bool
	lost   error // from closing a descriptor: written bytes may be lost
}

// use returns the descriptor, which stays open until done.
func (f *pooledFile) use() (raw *os.File, err error) {
	opened := false
	err = f.pool.retry(func() error {
		f.mu.Lock()
		defer f.mu.Unlock()
		opened = f.raw == nil
		if opened {
			if err := f.reopen(); err != nil {
				return err
			}
		}
		f.users++
		f.used, raw = true, f.raw
		return nil
	})
	for opened && f.pool.closeOldest(f.pool.budget()) {
	}
	return raw, err
}

func (f *pooledFile) done() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.users--
}

// reopen opens the descriptor. f.mu must be held.
func (f *pooledFile) reopen() error {
	p := f.pool
	p.mu.Lock()
	name := f.name.path()
	p.mu.Unlock()
	if f.closed || name == "" {
		return ErrClosed
	}
	raw, err := openDescriptor(name, f.mode)
	if err != nil {
		return err
	}
	if f.was != nil {
		if now, err := raw.Stat(); err != nil || !os.SameFile(f.was, now) {
			return errors.Join(pathError("open", name, errReplaced), err, raw.Close())
		}
	}
	f.raw = raw
	f.was = nil
	f.mode = f.mode &^ (os.O_CREATE | os.O_EXCL | os.O_TRUNC)
	p.mu.Lock()
	defer p.mu.Unlock()
	f.place = p.held.PushBack(f)
	return nil
}

var errReplaced = errors.New("another program has replaced the file while it was open")

// closeDescriptor closes the descriptor of a file that pool.takeIdle has locked, and unlocks the file.
func (f *pooledFile) closeDescriptor() {
	defer f.mu.Unlock()
	f.was, _ = f.raw.Stat() // without it the next descriptor is not compared
	f.lost = errors.Join(f.lost, f.raw.Close())
	f.raw = nil
}

func (f *pooledFile) ReadAt(p []byte, off int64) (int, error) {
	raw, err := f.use()
	if err != nil {
		return 0, err
	}
	defer f.done()
	return raw.ReadAt(p, off)
}

func (f *pooledFile) WriteAt(p []byte, off int64) (int, error) {
	raw, err := f.use()
	if err != nil {
		return 0, err
	}
	defer f.done()
	return raw.WriteAt(p, off)
}

func (f *pooledFile) Stat() (fs.FileInfo, error) {
	raw, err := f.use()
	if err != nil {
		return nil, err
	}
	defer f.done()
	return raw.Stat()
}

func (f *pooledFile) Truncate(size int64) error {
	raw, err := f.use()
	if err != nil {
		return err
	}
	defer f.done()
	return raw.Truncate(size)
}

func (f *pooledFile) Sync() error {
	raw, err := f.use()
	if err != nil {
		return err
	}
	defer f.done()
	f.mu.Lock()
	lost := f.lost
	f.mu.Unlock()
	return errors.Join(lost, raw.Sync())
}

func (f *pooledFile) Close() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.closed {
		return ErrClosed
	}
	f.closed = true
	p := f.pool
	p.mu.Lock()
	f.name.remove(f)
	if f.place != nil {
		p.held.Remove(f.place)
		f.place = nil
	}
	p.mu.Unlock()
	if f.raw == nil {
		return f.lost
	}
	err := f.raw.Close()
	f.raw = nil
	p.refill(0)
	return errors.Join(f.lost, err)
}

// Control, Read and Write make the file a syscall.RawConn.
func (f *pooledFile) Control(call func(fd uintptr)) error {
	return f.lend(func(c syscall.RawConn) error { return c.Control(call) })
}

func (f *pooledFile) Read(call func(fd uintptr) bool) error {
	return f.lend(func(c syscall.RawConn) error { return c.Read(call) })
}

func (f *pooledFile) Write(call func(fd uintptr) bool) error {
	return f.lend(func(c syscall.RawConn) error { return c.Write(call) })
}

func (f *pooledFile) lend(call func(syscall.RawConn) error) error {
	raw, err := f.use()
	if err != nil {
		return err
	}
	defer f.done()
	c, err := raw.SyscallConn()
	if err != nil {
		return err
	}
	return call(c)
}
