package vfs

import (
	"errors"
	"io"
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/windows"

	"github.com/ottla-kafka/ottla/fakebroker/internal/wait"
)

// systemFile is an open file of the real disk. It is no Descriptor, as its handle changes.
type systemFile = *reopenedFile

// fullCodes are the errors of a disk without free space. Windows never returns the first two, but tests inject them.
var fullCodes = []error{syscall.ENOSPC, syscall.EDQUOT,
	windows.ERROR_DISK_FULL, windows.ERROR_HANDLE_DISK_FULL, windows.ERROR_DISK_QUOTA_EXCEEDED}

// openFiles has all files that this process has opened through OSFS.
var openFiles = newReopener(windowsCalls{})

// Windows has no low limit of open files, so none are closed early or set aside.
func closeIdle(string)             {}
func descriptorLimit() int64       { return unlimited }
func hold(lock *os.File) io.Closer { return lock }

func openLock(name string) (*os.File, error) { return os.OpenFile(name, os.O_RDWR|os.O_CREATE, 0o644) }

// link makes no link: while a file is open under one of its names, Windows refuses to rename or remove the others.
func link(string, string) error { return errors.ErrUnsupported }

// syncDir flushes a directory where Windows allows it. That takes write access, which a user often lacks for the parent
// of a log dir, and a file system that supports it. Apache Kafka never syncs a directory on Windows.
func syncDir(dir string) error {
	openFiles.names.RLock() // an open directory cannot be renamed
	defer openFiles.names.RUnlock()
	d, err := os.OpenFile(dir, os.O_WRONLY|windows.O_FILE_FLAG_BACKUP_SEMANTICS, 0)
	if err == nil {
		err = errors.Join(syncFailed(d.Sync()), d.Close())
	}
	if isHeld(err) || isAny(err, errors.ErrUnsupported, windows.ERROR_INVALID_FUNCTION, windows.ERROR_INVALID_PARAMETER) {
		return nil
	}
	return err
}

// lockFile locks one byte without waiting. Java locks all bytes, so each keeps the other out. Locks on Windows also
// refuse reads, so the byte is far after the end of the file: programs can still copy the directory.
func lockFile(f *os.File) error {
	const flags = windows.LOCKFILE_EXCLUSIVE_LOCK | windows.LOCKFILE_FAIL_IMMEDIATELY
	return windows.LockFileEx(windows.Handle(f.Fd()), flags, 0, 1, 0, &windows.Overlapped{Offset: 1 << 30})
}

// isLocked reports whether lockFile has failed because the lock is taken.
func isLocked(err error) bool { return errors.Is(err, windows.ERROR_LOCK_VIOLATION) }

func diskSpace(dir string) (total, usable int64) {
	var all, available uint64
	name, err := windows.UTF16PtrFromString(dir + `\`) // a network share's name needs the backslash
	if err != nil || windows.GetDiskFreeSpaceEx(name, &available, &all, nil) != nil {
		return -1, -1
	}
	return int64(all), int64(available)
}

// windowsCalls implements systemCalls. It retries while another program has the file open.
type windowsCalls struct{}

func (windowsCalls) open(name string, mode int) (rawFile, error) {
	var f *os.File
	err := retry(isShared, func() (err error) {
		f, err = os.OpenFile(name, mode, 0o644)
		return err
	})
	if err != nil {
		return nil, err
	}
	return f, nil
}

func (windowsCalls) rename(oldName, newName string) error {
	return retry(isHeld, func() error { return os.Rename(oldName, newName) })
}

func (windowsCalls) remove(name string) error {
	return retry(isHeld, func() error { return os.Remove(name) })
}

func (windowsCalls) removeAll(name string) error {
	return retry(isHeld, func() error { return os.RemoveAll(name) })
}

func isShared(err error) bool { return errors.Is(err, windows.ERROR_SHARING_VIOLATION) }

// isHeld reports whether the cause may be a file that another program has open.
func isHeld(err error) bool { return isShared(err) || errors.Is(err, windows.ERROR_ACCESS_DENIED) }

// retry repeats a call for two seconds. Virus scanners and the search index open new files for a moment.
func retry(temporary func(error) bool, call func() error) error {
	err := call()
	backoff := wait.Backoff{First: time.Millisecond, Most: time.Second}
	for failures := 1; failures <= 11 && temporary(err); failures++ {
		ms := uint32(backoff.After(failures).Milliseconds())
		windows.SleepEx(ms, false) // real time, also in a testing/synctest bubble
		err = call()
	}
	return err
}
