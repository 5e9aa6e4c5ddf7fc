//go:build !windows

package vfs

import (
	"errors"
	"os"
	"syscall"
)

// systemFile is an open file of the real disk.
type systemFile = *os.File

// fullCodes are the errors of a disk without free space.
var fullCodes = []error{syscall.ENOSPC, syscall.EDQUOT}

func rename(oldName, newName string) error      { return os.Rename(oldName, newName) }
func remove(name string) error                  { return os.Remove(name) }
func removeAll(name string) error               { return os.RemoveAll(name) }
func readDir(dir string) ([]os.DirEntry, error) { return os.ReadDir(dir) }
func link(oldName, newName string) error        { return os.Link(oldName, newName) }

func syncDir(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(syncFailed(d.Sync()), d.Close())
}

// isLocked reports whether lockFile has failed because the lock is taken.
func isLocked(err error) bool {
	return errors.Is(err, syscall.EAGAIN) || errors.Is(err, syscall.EACCES)
}

// SyscallConn implements Descriptor.
func (o *osFile) SyscallConn() (syscall.RawConn, error) { return o.f.SyscallConn() }
