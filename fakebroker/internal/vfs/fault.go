package vfs

import (
	"io"
	"path/filepath"
	"sync/atomic"
)

// OpKind names a call of FS or File.
type OpKind uint8

// The calls that FaultFS intercepts and CountFS counts.
const (
	OpOpen OpKind = iota
	OpRename
	OpRemove // Remove and RemoveAll
	OpList   // List and Stat
	OpMkdir
	OpSyncDir
	OpLock
	OpRead
	OpAppend
	OpTruncate
	OpSync
	numOps
)

var opNames = [numOps]string{"open", "rename", "remove", "list", "mkdir", "syncdir", "lock", "read", "append", "truncate", "sync"}

// String returns the name of the call, in lower case.
func (k OpKind) String() string { return opNames[k] }

// Op is one call about to be made.
type Op struct {
	Kind OpKind
	Name string // of the file, with slashes on all systems; for a rename the old name
	Off  int64  // of reads and writes; the present size for an append
	Len  int    // bytes to read or write
	Flag Flag   // of an open
}

// Fault runs before each call. It may sleep, to simulate a slow disk. If it returns an error, the call fails with that
// error and is not made. See also Torn.
type Fault func(Op) error

// Torn is an error a Fault may return for an append: the first Kept bytes are
// written, then Err is returned.
type Torn struct {
	Kept int
	Err  error
}

// Error implements error.
func (t *Torn) Error() string { return t.Err.Error() }

// Unwrap gives Err to errors.Is.
func (t *Torn) Unwrap() error { return t.Err }

// FaultFS wraps an FS and runs a Fault before each call. It is safe for concurrent use.
type FaultFS struct {
	under FS
	fault atomic.Pointer[Fault]
}

// NewFault wraps an FS; no fault is set.
func NewFault(under FS) *FaultFS { return &FaultFS{under: under} }

// Set replaces the fault; nil lets everything pass. It takes effect on the
// next call, also on files that are open.
func (f *FaultFS) Set(fault Fault) {
	if fault == nil {
		f.fault.Store(nil)
		return
	}
	f.fault.Store(&fault)
}

func (f *FaultFS) intercept(op Op) error {
	if p := f.fault.Load(); p != nil {
		op.Name = filepath.ToSlash(op.Name)
		return (*p)(op)
	}
	return nil
}

// Open implements FS.
func (f *FaultFS) Open(name string, flag Flag) (File, error) {
	if err := f.intercept(Op{Kind: OpOpen, Name: name, Flag: flag}); err != nil {
		return nil, err
	}
	file, err := f.under.Open(name, flag)
	if err != nil {
		return nil, err
	}
	return &faultFile{File: file, fs: f, name: name}, nil
}

// Rename implements FS.
func (f *FaultFS) Rename(oldName, newName string) error {
	if err := f.intercept(Op{Kind: OpRename, Name: oldName}); err != nil {
		return err
	}
	return f.under.Rename(oldName, newName)
}

// change makes a call that changes one name of the FS, unless the fault refuses it.
func (f *FaultFS) change(kind OpKind, name string, call func(string) error) error {
	if err := f.intercept(Op{Kind: kind, Name: name}); err != nil {
		return err
	}
	return call(name)
}

// Remove implements FS.
func (f *FaultFS) Remove(name string) error { return f.change(OpRemove, name, f.under.Remove) }

// RemoveAll implements FS.
func (f *FaultFS) RemoveAll(name string) error { return f.change(OpRemove, name, f.under.RemoveAll) }

// List implements FS.
func (f *FaultFS) List(dir string) ([]Info, error) {
	if err := f.intercept(Op{Kind: OpList, Name: dir}); err != nil {
		return nil, err
	}
	return f.under.List(dir)
}

// Stat implements FS.
func (f *FaultFS) Stat(name string) (Info, error) {
	if err := f.intercept(Op{Kind: OpList, Name: name}); err != nil {
		return Info{}, err
	}
	return f.under.Stat(name)
}

// Mkdir implements FS.
func (f *FaultFS) Mkdir(dir string) error { return f.change(OpMkdir, dir, f.under.Mkdir) }

// MkdirAll implements FS.
func (f *FaultFS) MkdirAll(dir string) error { return f.change(OpMkdir, dir, f.under.MkdirAll) }

// SyncDir implements FS.
func (f *FaultFS) SyncDir(dir string) error {
	if err := f.intercept(Op{Kind: OpSyncDir, Name: dir}); err != nil {
		return syncFailed(err)
	}
	return f.under.SyncDir(dir)
}

// Lock implements FS.
func (f *FaultFS) Lock(name string) (io.Closer, error) {
	if err := f.intercept(Op{Kind: OpLock, Name: name}); err != nil {
		return nil, err
	}
	return f.under.Lock(name)
}

// faultFile is a File of a FaultFS. The Fault always sees the name under which it was opened, even after a rename.
type faultFile struct {
	File
	fs   *FaultFS
	name string
}

// passThrough allows zero-copy reads only while no Fault is set. With a Fault, reads must use ReadAt, which runs it.
func (f *faultFile) passThrough() File {
	if f.fs.fault.Load() != nil {
		return nil
	}
	return f.File
}

func (f *faultFile) ReadAt(p []byte, off int64) (int, error) {
	if err := f.fs.intercept(Op{Kind: OpRead, Name: f.name, Off: off, Len: len(p)}); err != nil {
		return 0, err
	}
	return f.File.ReadAt(p, off)
}

func (f *faultFile) Append(p []byte) (int, error) {
	if f.fs.fault.Load() == nil { // saves the call of Size
		return f.File.Append(p)
	}
	err := f.fs.intercept(Op{Kind: OpAppend, Name: f.name, Off: f.File.Size(), Len: len(p)})
	if torn, ok := err.(*Torn); ok {
		n, _ := f.File.Append(p[:min(torn.Kept, len(p))])
		return n, torn
	}
	if err != nil {
		return 0, err
	}
	return f.File.Append(p)
}

func (f *faultFile) Truncate(size int64) error {
	if err := f.fs.intercept(Op{Kind: OpTruncate, Name: f.name, Off: size}); err != nil {
		return err
	}
	return f.File.Truncate(size)
}

// Reserve is reported to the Fault as OpTruncate.
func (f *faultFile) Reserve(size int64) error {
	if err := f.fs.intercept(Op{Kind: OpTruncate, Name: f.name, Off: size}); err != nil {
		return err
	}
	return f.File.Reserve(size)
}

func (f *faultFile) Sync() error {
	if err := f.fs.intercept(Op{Kind: OpSync, Name: f.name}); err != nil {
		return syncFailed(err)
	}
	return f.File.Sync()
}
