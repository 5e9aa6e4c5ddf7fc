package vfs

import "golang.org/x/sys/unix"

// systemMemory is the physical memory. macOS does not hold mapped memory to ulimit -d.
func systemMemory() int64 {
	physical, err := unix.SysctlUint64("hw.memsize")
	if err != nil {
		return unlimited
	}
	return int64(physical)
}
