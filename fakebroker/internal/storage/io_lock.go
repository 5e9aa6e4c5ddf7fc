package storage

// An ioLock is a lock that may be held during disk I/O. It is a channel of one element, because testing/synctest cannot
// advance time while a goroutine waits for a mutex.
type ioLock chan struct{}

func newIOLock() ioLock { return make(ioLock, 1) }

func (l ioLock) acquire() { l <- struct{}{} }
func (l ioLock) release() { <-l }
