package vfs

import (
	"io"
	"os"
	"syscall"
)

// ofdSetLock is F_OFD_SETLK, a record lock that belongs to the open file and not to the process. It also excludes a
// second holder in this process, and survives when that one closes its file. It conflicts with the ordinary record
// locks of other processes, including Java's.
const ofdSetLock = 37

// lockFile locks the whole file without waiting.
func lockFile(f *os.File) error {
	whole := syscall.Flock_t{Type: syscall.F_WRLCK, Whence: io.SeekStart}
	return syscall.FcntlFlock(f.Fd(), ofdSetLock, &whole)
}
