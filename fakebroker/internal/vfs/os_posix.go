//go:build !windows

package vfs

import (
	"errors"
	"io"
	"math"
	"os"
	"syscall"
)

// systemFile is an open file of the real disk.
type systemFile = *pooledFile

// fullCodes are the errors of a disk without free space.
var fullCodes = []error{syscall.ENOSPC, syscall.EDQUOT}

// openFiles has all files that this process has opened through OSFS. They may take half of its descriptors.
var openFiles = &pool{budget: func() int { return int(max(1, min(descriptorLimit()/2, math.MaxInt32))) }}

func link(oldName, newName string) error { return os.Link(oldName, newName) }
func closeIdle(dir string)               { openFiles.closeIdle(dir) }

func syncDir(dir string) error { return syncOpenedDir(dir, (*os.File).Sync) }

func syncOpenedDir(dir string, sync func(*os.File) error) error {
	err := openFiles.withDescriptor(func() error {
		d, err := os.Open(dir)
		if err != nil {
			return err
		}
		return errors.Join(syncFailed(sync(d)), d.Close())
	})
	if IsOutOfFiles(err) {
		return syncFailed(err) // nothing was synced, so IsFull must be false
	}
	return err
}

// heldLock is the lock of a data directory. As long as it is held, spare descriptors are set aside for its files.
type heldLock struct{ *os.File }

func hold(lock *os.File) io.Closer {
	openFiles.refill(sparesPerLock)
	return heldLock{lock}
}

func (l heldLock) Close() error {
	err := l.File.Close()
	if !errors.Is(err, ErrClosed) {
		openFiles.refill(-sparesPerLock)
	}
	return err
}

func openLock(name string) (f *os.File, err error) {
	err = openFiles.retry(func() error {
		f, err = os.OpenFile(name, os.O_RDWR|os.O_CREATE, 0o644)
		return err
	})
	return f, err
}

// isLocked reports whether lockFile has failed because the lock is taken.
func isLocked(err error) bool {
	return errors.Is(err, syscall.EAGAIN) || errors.Is(err, syscall.EACCES)
}

// SyscallConn implements Descriptor.
func (o *osFile) SyscallConn() (syscall.RawConn, error) { return o.f, nil }
