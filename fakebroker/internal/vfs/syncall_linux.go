package vfs

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

const zfsMagic = 0x2fc12fc1

// syncFileSystem calls syncfs on local file systems. On others, such as FUSE, that call can return before the data is safe.
func syncFileSystem(dir string) error {
	var s unix.Statfs_t
	if unix.Statfs(dir, &s) != nil {
		return errors.ErrUnsupported
	}
	switch uint32(s.Type) {
	case unix.EXT4_SUPER_MAGIC, unix.XFS_SUPER_MAGIC, unix.BTRFS_SUPER_MAGIC, unix.F2FS_SUPER_MAGIC, zfsMagic, unix.TMPFS_MAGIC, unix.OVERLAYFS_SUPER_MAGIC:
	default:
		return errors.ErrUnsupported
	}
	return syncOpenedDir(dir, func(d *os.File) error {
		err := unix.Syncfs(int(d.Fd()))
		if err == unix.EPERM { // a sandbox forbids the call
			return errors.ErrUnsupported
		}
		return os.NewSyscallError("syncfs", err)
	})
}
