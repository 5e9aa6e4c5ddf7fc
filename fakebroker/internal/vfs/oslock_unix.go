//go:build unix && !linux && !solaris && !aix

package vfs

import (
	"os"
	"syscall"
)

// lockFile takes a BSD lock without waiting. It belongs to the open file, so it also keeps out a second holder in this
// process. On macOS and the BSDs it conflicts with record locks: with Java's, and with one that this process would add.
func lockFile(f *os.File) error { return syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB) }
