package vfs

import (
	"fmt"
	"os"

	"golang.org/x/sys/unix"
)

// systemMemory is the lowest of the physical memory, the limits of control groups, and what ulimit -d and ulimit -v leave.
func systemMemory() int64 {
	lowest := cgroupMemory(os.DirFS("/"))
	var info unix.Sysinfo_t
	if unix.Sysinfo(&info) == nil {
		lowest = min(lowest, int64(info.Totalram)*int64(info.Unit))
	}
	var mapped, resident int64 // in pages
	if text, err := os.ReadFile("/proc/self/statm"); err == nil {
		_, _ = fmt.Sscan(string(text), &mapped, &resident)
	}
	reserved := (mapped - resident) * int64(os.Getpagesize()) // Go reserves much address space that holds no data
	return min(lowest, softLimit(unix.RLIMIT_DATA), softLimit(unix.RLIMIT_AS)-reserved)
}
