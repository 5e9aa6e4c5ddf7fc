//go:build linux || darwin || freebsd

package vfs

import "syscall"

func diskSpace(dir string) (total, usable int64) {
	var s syscall.Statfs_t
	if syscall.Statfs(dir, &s) != nil {
		return -1, -1
	}
	return int64(s.Blocks) * int64(s.Bsize), int64(s.Bavail) * int64(s.Bsize)
}
