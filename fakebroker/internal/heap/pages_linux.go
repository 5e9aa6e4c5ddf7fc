package heap

import (
	"syscall"
	"time"
)

// The values of madvise(2) that package syscall lacks.
const (
	madvHugepage      = 14
	madvPopulateWrite = 23 // since Linux 5.14
)

// system ignores errors. Without the advice, each page is mapped by its first write.
var system mapper = func(from, to uintptr, huge bool) time.Duration {
	began := time.Now()
	if huge {
		_, _, _ = syscall.Syscall(syscall.SYS_MADVISE, from, to-from, madvHugepage)
	}
	_, _, _ = syscall.Syscall(syscall.SYS_MADVISE, from, to-from, madvPopulateWrite)
	return time.Since(began)
}
