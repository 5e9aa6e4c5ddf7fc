package pebblestore

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// disk hides failed writes from Pebble, which would end the program or retry for ever. It reports the error to health
// instead, and then drops all changes. So the files stay as after a crash, from which Pebble recovers.
type disk struct {
	vfs.FS
	health *health
}

// change calls f unless there was a failure. It always returns nil.
func (d disk) change(f func() error) error {
	if d.health.err() == nil {
		d.health.fail(f())
	}
	return nil
}

func (d disk) open(name string, open func() (vfs.File, error)) (vfs.File, error) {
	f, err := vfs.File(nil), d.health.err()
	if err == nil {
		f, err = open()
	}
	if err != nil {
		d.health.fail(err)
		empty, err := vfs.NewMem().Create("dropped", vfs.WriteCategoryUnspecified)
		return file{empty, d}, err
	}
	switch filepath.Ext(name) {
	case ".log":
		return logFile{file{f, d}}, nil
	case ".sst":
		f = tableFile{f, bufio.NewWriterSize(f, 128<<10)}
	}
	return file{f, d}, nil
}

func (d disk) Create(name string, c vfs.DiskWriteCategory) (vfs.File, error) {
	return d.open(name, func() (vfs.File, error) { return d.FS.Create(name, c) })
}

func (d disk) ReuseForWrite(old, name string, c vfs.DiskWriteCategory) (vfs.File, error) {
	return d.open(name, func() (vfs.File, error) { return d.FS.ReuseForWrite(old, name, c) })
}

func (d disk) OpenDir(name string) (vfs.File, error) {
	f, err := d.FS.OpenDir(name)
	if err != nil {
		return nil, err
	}
	return file{f, d}, nil
}

func (d disk) Rename(old, name string) error {
	return d.change(func() error { return d.FS.Rename(old, name) })
}

// Remove passes errors on. Pebble only logs them, and tries again at its next start.
func (d disk) Remove(name string) error {
	if d.health.err() != nil {
		return nil
	}
	return d.FS.Remove(name)
}

func (d disk) Lock(name string) (io.Closer, error) {
	lock, err := d.FS.Lock(name)
	if _, ofFile := errors.AsType[*fs.PathError](err); err != nil && !ofFile {
		err = fmt.Errorf("%w (%w)", errLocked, err)
	}
	return lock, err
}

func (d disk) Unwrap() vfs.FS { return d.FS }

type file struct {
	vfs.File
	disk disk
}

func (f file) Write(p []byte) (int, error) {
	return len(p), f.disk.change(func() error {
		_, err := f.File.Write(p)
		return err
	})
}

func (f file) Sync() error     { return f.disk.change(f.File.Sync) }
func (f file) SyncData() error { return f.disk.change(f.File.SyncData) }

func (f file) SyncTo(length int64) (full bool, _ error) {
	err := f.disk.change(func() (err error) {
		full, err = f.File.SyncTo(length)
		return err
	})
	return full, err
}

func (f file) Close() error {
	f.disk.health.fail(f.File.Close())
	return nil
}

// logFile is a file of the write-ahead log. Pebble keeps the end of the log in memory unless a commit asks for a sync.
// So Apply asks for one, and logFile skips it.
type logFile struct{ file }

func (logFile) Sync() error     { return nil }
func (logFile) SyncData() error { return nil }

// Close syncs, so that a power cut cannot keep the next file of the log and lose the end of this one.
func (f logFile) Close() error { return cmp.Or(f.file.SyncData(), f.file.Close()) }

// tableFile is a table that is being written. Pebble makes a system call for each block of 4 KiB, which is the largest
// cost of a compaction. It syncs a table before it closes it, unless it has given the table up.
type tableFile struct {
	vfs.File
	buffer *bufio.Writer
}

func (f tableFile) Write(p []byte) (int, error) { return f.buffer.Write(p) }
func (f tableFile) Sync() error                 { return cmp.Or(f.buffer.Flush(), f.File.Sync()) }
func (f tableFile) SyncData() error             { return cmp.Or(f.buffer.Flush(), f.File.SyncData()) }

func (f tableFile) SyncTo(length int64) (full bool, err error) {
	if err := f.buffer.Flush(); err != nil {
		return false, err
	}
	return f.File.SyncTo(length)
}
