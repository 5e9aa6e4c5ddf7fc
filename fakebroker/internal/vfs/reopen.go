package vfs

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
)

// A reopener keeps the promises of FS about open files on Windows. Windows refuses to rename, replace or remove an open
// file. It also refuses to rename a directory with an open file below it, whatever the file's share mode.
//
//	rename            the files are closed, renamed, and opened again; calls on them wait meanwhile
//	remove, replace   an open file becomes an orphan: it gets a hidden name, and is removed when it is closed
//
// An orphan lies beside the name that was removed. readDir hides orphans, and removes those that a killed process has
// left. A weakness: a crash between the two steps of replacing an open file leaves neither file under the name.
//
// The code is the same on all systems, so that tests on any of them can hold it to the rules of Windows.
type reopener struct {
	calls systemCalls

	names sync.RWMutex // write: names change, and handles with them; read: a call opens a file or a directory
	mu    sync.Mutex   // guards files among the readers of names
	files map[*reopenedFile]struct{}
	last  uint64 // number of the last orphan; guarded by names
}

// systemCalls are the calls that Windows refuses for open files. They must be safe for concurrent use.
type systemCalls interface {
	open(name string, mode int) (rawFile, error)
	rename(oldName, newName string) error
	remove(name string) error
	removeAll(name string) error
}

// rawFile is what a reopener needs of an *os.File.
type rawFile interface {
	io.ReaderAt
	io.WriterAt
	io.Closer
	Stat() (fs.FileInfo, error)
	Truncate(size int64) error
	Sync() error
}

// orphanSuffix ends like the name of a deleted segment, so Apache Kafka and copies of a log dir drop such a file, too.
const orphanSuffix = ".orphan.deleted"

func isOrphan(name string) bool { return strings.HasSuffix(name, orphanSuffix) }

func newReopener(calls systemCalls) *reopener {
	return &reopener{calls: calls, files: make(map[*reopenedFile]struct{})}
}

func (r *reopener) open(name string, mode int) (*reopenedFile, error) {
	r.names.RLock()
	defer r.names.RUnlock()
	raw, err := r.calls.open(name, mode)
	if err != nil {
		return nil, err
	}
	f := &reopenedFile{owner: r, name: absolute(name), mode: mode &^ (os.O_CREATE | os.O_EXCL | os.O_TRUNC), raw: raw}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.files[f] = struct{}{}
	return f, nil
}

func (r *reopener) rename(oldName, newName string) error {
	r.names.Lock()
	defer r.names.Unlock()
	from, to := absolute(oldName), absolute(newName)
	if _, err := os.Lstat(from); err != nil {
		return &os.LinkError{Op: "rename", Old: oldName, New: newName, Err: errors.Unwrap(err)}
	}
	if strings.EqualFold(from, to) {
		return r.move(from, to)
	}
	if st, err := os.Lstat(to); err == nil && st.IsDir() {
		return &os.LinkError{Op: "rename", Old: oldName, New: newName, Err: ErrExist}
	}
	if len(r.filesUnder(to)) == 0 {
		return r.move(from, to)
	}
	orphan := r.nameOrphan(to)
	if err := r.move(to, orphan); err != nil {
		return err
	}
	if err := r.move(from, to); err != nil {
		return errors.Join(err, r.move(orphan, to))
	}
	return nil
}

func (r *reopener) remove(name string) error {
	r.names.Lock()
	defer r.names.Unlock()
	whole := absolute(name)
	open := r.filesUnder(whole)
	if len(open) > 0 && strings.EqualFold(open[0].name, whole) {
		return r.move(whole, r.nameOrphan(whole))
	}
	for _, f := range open { // a directory with only orphans counts as empty
		if isOrphan(f.name) {
			if err := r.moveOut(f, whole); err != nil {
				return err
			}
		}
	}
	return r.calls.remove(name)
}

func (r *reopener) removeAll(name string) error {
	r.names.Lock()
	defer r.names.Unlock()
	whole := absolute(name)
	for _, f := range r.filesUnder(whole) {
		if err := r.moveOut(f, whole); err != nil {
			return err
		}
	}
	return r.calls.removeAll(name)
}

func (r *reopener) readDir(dir string) ([]os.DirEntry, error) {
	r.names.RLock()
	defer r.names.RUnlock()
	entries, err := os.ReadDir(dir)
	return slices.DeleteFunc(entries, func(e os.DirEntry) bool {
		if !isOrphan(e.Name()) {
			return false
		}
		if name := absolute(filepath.Join(dir, e.Name())); len(r.filesUnder(name)) == 0 {
			_ = os.Remove(name) // fails while another process has it open
		}
		return true
	}), err
}

// moveOut makes f an orphan beside name, unless another handle of the same file has already moved it. r.names must be
// held.
func (r *reopener) moveOut(f *reopenedFile, name string) error {
	if !isWithin(f.name, name) {
		return nil
	}
	return r.move(f.name, r.nameOrphan(name))
}

// nameOrphan returns a new hidden name beside another one. names is held.
func (r *reopener) nameOrphan(beside string) string {
	r.last++
	return filepath.Join(filepath.Dir(beside), fmt.Sprintf("%d-%d%s", os.Getpid(), r.last, orphanSuffix))
}

// move renames a file or directory while none of its files is open. names is held.
func (r *reopener) move(from, to string) error {
	open := r.filesUnder(from)
	for _, f := range open {
		f.suspend()
	}
	err := r.calls.rename(from, to)
	for _, f := range open {
		if err == nil {
			f.name = to + f.name[len(from):]
		}
		f.resume()
	}
	return err
}

// filesUnder returns the open files with the given absolute path or below it. r.names must be held.
func (r *reopener) filesUnder(name string) (open []*reopenedFile) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for f := range r.files {
		if isWithin(f.name, name) {
			open = append(open, f)
		}
	}
	return open
}

// isWithin reports whether name is dir or lies below it. Like Windows, it ignores case.
func isWithin(name, dir string) bool {
	n := len(dir)
	return (len(name) == n || (len(name) > n && name[n] == filepath.Separator)) && strings.EqualFold(name[:n], dir)
}

func absolute(name string) string {
	if whole, err := filepath.Abs(name); err == nil {
		return whole
	}
	return filepath.Clean(name)
}
