//go:build unix

package vfs

import (
	"errors"
	"os"
	"syscall"
)

// openDescriptor is os.OpenFile for regular files. It saves the five system calls with which os.OpenFile tries, and
// fails, to add the file to the runtime's poller.
func openDescriptor(name string, mode int) (*os.File, error) {
	for {
		fd, err := syscall.Open(name, mode|syscall.O_CLOEXEC, 0o644)
		if err == nil {
			return os.NewFile(uintptr(fd), name), nil
		}
		if !errors.Is(err, syscall.EINTR) {
			return nil, &os.PathError{Op: "open", Path: name, Err: err}
		}
	}
}

// descriptorLimit is ulimit -n. Go raises it to the hard limit when the process starts.
func descriptorLimit() int64 { return softLimit(syscall.RLIMIT_NOFILE) }

func softLimit(resource int) int64 {
	var limit syscall.Rlimit
	if syscall.Getrlimit(resource, &limit) != nil {
		return unlimited
	}
	return int64(min(uint64(limit.Cur), uint64(unlimited)))
}
