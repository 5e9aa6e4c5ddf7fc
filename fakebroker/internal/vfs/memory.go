package vfs

import (
	"io/fs"
	"math"
	"path"
	"runtime/debug"
	"strconv"
	"strings"
)

// usableMemory returns how many bytes this process may use: the lowest of GOMEMLIMIT and the limits of the system.
func usableMemory() int64 {
	usable := min(debug.SetMemoryLimit(-1), systemMemory())
	if strconv.IntSize == 32 {
		return min(usable, math.MaxInt32)
	}
	return usable
}

// unlimited stands for a limit that is not set, or not known.
const unlimited int64 = math.MaxInt64

// cgroupMemory returns the lowest memory limit of the control groups that the process is in, and of those above them. root is the
// root of a Linux file system.
func cgroupMemory(root fs.FS) int64 {
	groups, _ := fs.ReadFile(root, "proc/self/cgroup") // without it there is no limit
	lowest := unlimited
	for line := range strings.Lines(string(groups)) {
		fields := strings.SplitN(strings.TrimSpace(line), ":", 3) // id, controllers, path
		if len(fields) < 3 {
			continue
		}
		mount, files := "sys/fs/cgroup", []string{"memory.max", "memory.high"}
		if strings.Contains(fields[1], "memory") { // version 1
			mount, files = "sys/fs/cgroup/memory", []string{"memory.limit_in_bytes"}
		} else if fields[1] != "" {
			continue
		}
		for dir, last := path.Clean("/"+fields[2]), ""; dir != last; dir, last = path.Dir(dir), dir { // a container sees only the top
			for _, file := range files {
				text, _ := fs.ReadFile(root, path.Join(mount, dir, file))
				if n, err := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64); err == nil && n > 0 { // else "max"
					lowest = min(lowest, n)
				}
			}
		}
	}
	return lowest
}
