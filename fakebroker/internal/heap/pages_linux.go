//go:build !purego

package heap

import (
	"runtime"
	"syscall"
	"time"
	"unsafe"
)

// The values of madvise(2) and clock_gettime(2) that package syscall lacks.
const (
	madvHugepage       = 14
	madvPopulateWrite  = 23 // since Linux 5.14
	clockThreadCPUTime = 3
)

// system ignores errors. Without the advice, each page is mapped by its first write.
var system mapper = func(from, to uintptr, huge bool) time.Duration {
	advise := func(what uintptr) { _, _, _ = syscall.Syscall(syscall.SYS_MADVISE, from, to-from, what) }
	if !huge {
		advise(madvPopulateWrite)
		return 0
	}
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	began := threadTime()
	advise(madvHugepage)
	advise(madvPopulateWrite)
	return threadTime() - began
}

// threadTime returns the CPU time of this thread. Unlike the clock, it does not count waiting on a busy machine.
func threadTime() time.Duration {
	var t syscall.Timespec
	_, _, _ = syscall.RawSyscall(syscall.SYS_CLOCK_GETTIME, clockThreadCPUTime, uintptr(unsafe.Pointer(&t)), 0)
	return time.Duration(t.Nano())
}
