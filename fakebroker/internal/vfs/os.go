package vfs

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync/atomic"
)

// OSFS is the real disk. The zero value is ready.
type OSFS struct{}

// Open implements FS.
func (OSFS) Open(name string, flag Flag) (File, error) {
	mode := os.O_RDONLY
	if flag&(ReadWrite|Create) != 0 {
		mode = os.O_RDWR
	}
	if flag&Create != 0 {
		mode |= os.O_CREATE
	}
	if flag&Exclusive != 0 {
		mode |= os.O_EXCL
	}
	if flag&Truncated != 0 {
		mode |= os.O_TRUNC
	}
	f, err := openFiles.open(name, mode)
	if err != nil {
		return nil, err
	}
	file := &osFile{f: f}
	if flag&(Truncated|Exclusive) == 0 {
		st, err := f.Stat()
		if err != nil {
			return nil, errors.Join(err, f.Close())
		}
		file.size.Store(st.Size())
	}
	return file, nil
}

// Rename implements FS.
func (OSFS) Rename(oldName, newName string) error { return openFiles.rename(oldName, newName) }

// Remove implements FS.
func (OSFS) Remove(name string) error { return openFiles.remove(name) }

// RemoveAll implements FS.
func (OSFS) RemoveAll(name string) error { return openFiles.removeAll(name) }

// List implements FS.
func (OSFS) List(dir string) ([]Info, error) {
	entries, err := openFiles.readDir(dir)
	if err != nil {
		return nil, err
	}
	infos := make([]Info, 0, len(entries))
	for _, e := range entries {
		if e.IsDir() {
			infos = append(infos, Info{Name: e.Name(), Dir: true})
			continue
		}
		st, err := os.Lstat(filepath.Join(dir, e.Name())) // on Windows e.Info has an old size of an open file
		if errors.Is(err, ErrNotExist) {
			continue // removed while we were listing
		}
		if err != nil {
			return nil, err
		}
		infos = append(infos, infoOf(st))
	}
	return infos, nil
}

// Stat implements FS.
func (OSFS) Stat(name string) (Info, error) {
	st, err := os.Stat(name)
	if err != nil {
		return Info{}, err
	}
	return infoOf(st), nil
}

func infoOf(st os.FileInfo) Info {
	info := Info{Name: st.Name(), Dir: st.IsDir(), ModTime: st.ModTime()}
	if !info.Dir {
		info.Size = st.Size()
	}
	return info
}

// Mkdir implements FS.
func (OSFS) Mkdir(dir string) error { return os.Mkdir(dir, 0o755) }

// MkdirAll implements FS.
func (OSFS) MkdirAll(dir string) error {
	if os.Mkdir(dir, 0o755) == nil {
		return nil
	}
	return os.MkdirAll(dir, 0o755)
}

// SyncDir implements FS.
func (OSFS) SyncDir(dir string) error { return syncDir(dir) }

// Lock implements FS. The lock conflicts with Java's FileChannel.tryLock, so Apache Kafka and this broker cannot use
// one directory at the same time.
func (OSFS) Lock(name string) (io.Closer, error) {
	f, err := openLock(name)
	if err != nil {
		return nil, err
	}
	if err := lockFile(f); err != nil {
		_ = f.Close()
		if isLocked(err) {
			err = ErrLocked
		}
		return nil, fmt.Errorf("lock %s: %w", name, err)
	}
	return hold(f), nil
}

// osFile keeps its size, so that Append needs one system call (pwrite) and
// Size none.
type osFile struct {
	f    systemFile
	size atomic.Int64
}

func (o *osFile) ReadAt(p []byte, off int64) (int, error) { return o.f.ReadAt(p, off) }

func (o *osFile) Append(p []byte) (int, error) {
	n, err := o.f.WriteAt(p, o.size.Load())
	o.size.Add(int64(n))
	return n, err
}

func (o *osFile) Truncate(size int64) error {
	if err := o.f.Truncate(size); err != nil {
		return err
	}
	o.size.Store(size)
	return nil
}

// Reserve extends the file sparsely, like Java's RandomAccessFile.setLength. No disk space is allocated yet.
func (o *osFile) Reserve(size int64) error {
	if size <= o.Size() {
		return nil
	}
	return o.f.Truncate(size)
}

func (o *osFile) Sync() error  { return syncFailed(o.f.Sync()) }
func (o *osFile) Size() int64  { return o.size.Load() }
func (o *osFile) Close() error { return o.f.Close() }
