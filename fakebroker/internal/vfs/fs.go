package vfs

import (
	"errors"
	"io"
	"io/fs"
	"syscall"
	"time"
)

// Errors that every FS returns (wrapped; use errors.Is).
var (
	ErrNotExist = fs.ErrNotExist // no such file or directory
	ErrExist    = fs.ErrExist    // Exclusive, and the name is taken
	ErrClosed   = fs.ErrClosed   // the File was closed
	ErrLocked   = errors.New("vfs: locked by another process")
)

// Flag says how Open opens.
type Flag uint8

// Flags of Open; they may be or-ed together.
const (
	ReadOnly  Flag = 0
	ReadWrite Flag = 1 << iota
	Create         // implies ReadWrite: make the file when it is not there
	Exclusive      // with Create: fail with ErrExist when it is there
	Truncated      // with ReadWrite: drop the old content
)

// Info describes one entry of a directory.
type Info struct {
	Name    string // last element of the path
	Size    int64  // bytes; 0 for a directory
	Shared  int64  // bytes of Size that a MemFS shares with the source of its clone
	Dir     bool
	ModTime time.Time // of the last write; List and MemFS have none for directories
}

// FS is a file system. Names use slashes or the system's separator. Relative names start at the working directory
// (OSFS) or the root (MemFS). An FS is safe for concurrent use. No change is durable before SyncDir of its directory.
type FS interface {
	// Open opens a file. Its directory must exist.
	Open(name string, flag Flag) (File, error)
	// Rename moves a file or a directory atomically. It replaces a file at newName, and fails if a directory is there.
	// Open Files stay valid.
	Rename(oldName, newName string) error
	// Remove deletes a file or an empty directory. Open Files stay readable.
	Remove(name string) error
	// RemoveAll deletes a file, or a directory and its contents. A missing name is not an error.
	RemoveAll(name string) error
	// List returns the entries of a directory, sorted by name.
	List(dir string) ([]Info, error)
	// Stat describes one file or directory.
	Stat(name string) (Info, error)
	// Mkdir creates a directory. The error is ErrExist if the name is taken, and ErrNotExist if the parent is missing.
	Mkdir(dir string) error
	// MkdirAll creates a directory and any missing parents.
	MkdirAll(dir string) error
	// SyncDir makes a directory's entries durable: creations, renames and removals.
	SyncDir(dir string) error
	// Lock takes an exclusive lock on a file, which it creates if needed. It returns ErrLocked if the lock is held. The
	// lock ends with Close or with the process.
	Lock(name string) (io.Closer, error)
}

// File is an open file. ReadAt, Size and the zero-copy interfaces may be used
// from any goroutine at any time; the writing methods belong to one writer.
type File interface {
	// ReadAt is io.ReaderAt: io.EOF when fewer than len(p) bytes are there.
	ReadAt(p []byte, off int64) (int, error)
	// Append writes p at the end of the file. The data is not durable before Sync. After an error any prefix of p may
	// have been written: the caller should Truncate to the last known size or stop using the file. See IsFull.
	Append(p []byte) (int, error)
	// Truncate shortens the file, or extends it with zeros. Slices that were returned earlier do not change.
	Truncate(size int64) error
	// Reserve preallocates the file: it extends it with zeros up to size. For this File, Size does not change and
	// Append overwrites the zeros. A File that is opened later sees them. Truncate removes them.
	Reserve(size int64) error
	// Sync makes content and size durable. After an error, the writes since the last successful Sync may be lost, even
	// if a later Sync succeeds. The caller must take the log dir offline.
	Sync() error
	// Size returns the present length in bytes; no system call.
	Size() int64
	// Close releases the handle. It does not sync.
	Close() error
}

// Slicer is a File whose bytes are in memory.
type Slicer interface {
	// Slices appends to dst the slices that hold the bytes [off, off+n), or fewer at the end of the file. They never
	// change and may be kept. The caller must not write to them.
	Slices(dst [][]byte, off int64, n int) [][]byte
}

// Descriptor is a File that has an operating system descriptor.
type Descriptor interface {
	// SyscallConn gives access to the descriptor for sendfile with an explicit
	// offset. The caller must not move the file's position or write.
	SyscallConn() (syscall.RawConn, error)
}

// AsSlicer returns f as a Slicer if its bytes are in memory, looking through
// wrappers that permit it.
func AsSlicer(f File) (Slicer, bool) {
	s, ok := innermost(f).(Slicer)
	return s, ok
}

// AsDescriptor returns f as a Descriptor if it has one, looking through wrappers that permit it.
func AsDescriptor(f File) (Descriptor, bool) {
	d, ok := innermost(f).(Descriptor)
	return d, ok
}

// innermost returns the File under all wrappers, or nil if one of them must see every read.
func innermost(f File) File {
	for {
		wrapper, ok := f.(interface{ passThrough() File })
		if !ok {
			return f
		}
		f = wrapper.passThrough()
	}
}

// ReadFull fills p from off on. A file that ends before that is io.ErrUnexpectedEOF.
func ReadFull(f File, p []byte, off int64) error {
	n, err := f.ReadAt(p, off)
	if n == len(p) {
		return nil
	}
	if err == nil || err == io.EOF {
		return io.ErrUnexpectedEOF
	}
	return err
}

// ReadFile returns the whole content of a file.
func ReadFile(fsys FS, name string) ([]byte, error) {
	f, err := fsys.Open(name, ReadOnly)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	b := make([]byte, f.Size())
	n, err := f.ReadAt(b, 0)
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return b[:n], err
}

// WriteFile makes or replaces a file with the given content. It is neither
// atomic nor durable; see WriteFileAtomic.
func WriteFile(fsys FS, name string, data []byte) error {
	f, err := fsys.Open(name, Create|Truncated)
	if err != nil {
		return err
	}
	_, err = f.Append(data)
	return errors.Join(err, f.Close())
}

// WriteFileAtomic replaces a file so that a crash leaves either the old or the new content. It writes name.tmp, syncs
// it, renames it and syncs the directory. If durable is false it skips both syncs: that survives a killed process, but
// not a power failure. If the write or the rename fails, the old content stays and the temporary file is removed.
func WriteFileAtomic(fsys FS, name string, data []byte, durable bool) error {
	tmp := name + ".tmp"
	f, err := fsys.Open(tmp, Create|Truncated)
	if err != nil {
		return err
	}
	_, err = f.Append(data)
	if err == nil && durable {
		err = f.Sync()
	}
	err = errors.Join(err, f.Close())
	if err == nil {
		err = fsys.Rename(tmp, name)
	}
	if err != nil {
		_ = fsys.Remove(tmp) // what is left is overwritten next time
		return err
	}
	if durable {
		return fsys.SyncDir(Dir(name))
	}
	return nil
}
