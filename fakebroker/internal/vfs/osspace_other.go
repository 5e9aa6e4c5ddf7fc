//go:build !linux && !darwin && !freebsd && !windows

package vfs

// diskSpace returns -1 on systems where the standard library cannot report it.
func diskSpace(string) (total, usable int64) { return -1, -1 }
