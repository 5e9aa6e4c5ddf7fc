package vfs

import (
	"errors"
	"io/fs"
	"sync"
)

// reopenedFile is a file of a reopener. Its handle changes when its name does.
type reopenedFile struct {
	owner *reopener
	name  string // absolute; guarded by owner.names
	mode  int

	mu  sync.RWMutex // write: the handle changes; read: a call uses it
	raw rawFile
	err error // why there is no handle
}

// suspend waits for the calls under way and closes the handle. Further calls wait for resume. Written bytes stay in the
// system's cache for the file, so a Sync of the next handle covers them.
func (f *reopenedFile) suspend() {
	f.mu.Lock()
	if f.err == nil {
		f.err = f.raw.Close()
	}
}

// resume opens the file again. If that fails, so do all further calls.
func (f *reopenedFile) resume() {
	defer f.mu.Unlock()
	if f.err == nil {
		f.raw, f.err = f.owner.calls.open(f.name, f.mode)
	}
}

func (f *reopenedFile) ReadAt(p []byte, off int64) (int, error) {
	f.mu.RLock()
	defer f.mu.RUnlock()
	if f.err != nil {
		return 0, f.err
	}
	return f.raw.ReadAt(p, off)
}

func (f *reopenedFile) WriteAt(p []byte, off int64) (int, error) {
	f.mu.RLock()
	defer f.mu.RUnlock()
	if f.err != nil {
		return 0, f.err
	}
	return f.raw.WriteAt(p, off)
}

func (f *reopenedFile) Stat() (fs.FileInfo, error) {
	f.mu.RLock()
	defer f.mu.RUnlock()
	if f.err != nil {
		return nil, f.err
	}
	return f.raw.Stat()
}

func (f *reopenedFile) Truncate(size int64) error {
	f.mu.RLock()
	defer f.mu.RUnlock()
	if f.err != nil {
		return f.err
	}
	return f.raw.Truncate(size)
}

func (f *reopenedFile) Sync() error {
	f.mu.RLock()
	defer f.mu.RUnlock()
	if f.err != nil {
		return f.err
	}
	return f.raw.Sync()
}

// Close also removes an orphan, if this is its last handle.
func (f *reopenedFile) Close() error {
	r := f.owner
	r.names.RLock()
	defer r.names.RUnlock()
	f.mu.Lock()
	defer f.mu.Unlock()
	err := f.err
	if err == nil {
		err = f.raw.Close()
	}
	f.err = pathError("use", f.name, ErrClosed)
	r.mu.Lock()
	delete(r.files, f)
	r.mu.Unlock()
	if isOrphan(f.name) && len(r.filesUnder(f.name)) == 0 {
		if failed := r.calls.remove(f.name); !errors.Is(failed, ErrNotExist) {
			err = errors.Join(err, failed)
		}
	}
	return err
}
