//go:build !linux && !darwin && !freebsd && !windows

package vfs

// diskRoom is not known where the standard library does not tell.
func diskRoom(string) (total, usable int64) { return -1, -1 }
