package runtime

import (
	"internal/goarch"
	"internal/runtime/sys"
	"unsafe"
)

// A wait for a mutex is durable if a goroutine of the same bubble holds that mutex. The holder can change while the
// waiter sleeps. So each such wait counts as idle, and the holders are looked up when the whole bubble is idle.
// If one is missing, the bubble stays as it is. Only a goroutine of the bubble can change that, by taking the mutex,
// and the bubble is checked again when that goroutine blocks.
//
// A lock is known by the semaphore on which its waiters sleep. Holders are not stored in the mutex, because some
// libraries do not compile if its size changes.
var (
	replayHolders [1021]replayList // by semaphore
	replayWaiters [61]replayList   // by bubble; locked before replayHolders
)

// replayList is a list of goroutines in bubbles that hold a lock, or that wait for one.
type replayList struct {
	lock        mutex
	first, free *replayEntry
}

// replayEntry is outside the heap, so that locking does not count as an allocation.
type replayEntry struct {
	_      sys.NotInHeap
	bubble uint64
	sema   uintptr
	passes uint32 // of a waiter: how often its bubble has gone on without it
	next   *replayEntry
}

const replayAnyBubble = 0 // ids begin at 1

func (l *replayList) add(bubble uint64, sema *uint32) {
	lock(&l.lock)
	e := l.free
	if e == nil {
		e = (*replayEntry)(persistentalloc(unsafe.Sizeof(*e), goarch.PtrSize, &memstats.other_sys))
	}
	l.free = e.next
	e.bubble, e.sema = bubble, uintptr(unsafe.Pointer(sema))
	e.passes = 0
	e.next, l.first = l.first, e
	unlock(&l.lock)
}

// remove removes one matching entry, if there is one. It returns the entry's bubble, or 0.
func (l *replayList) remove(bubble uint64, sema *uint32) (removed uint64) {
	if l.first == nil { // without the lock: the entry was added before this call
		return 0
	}
	lock(&l.lock)
	var before *replayEntry
	for e := l.first; e != nil; before, e = e, e.next {
		if !e.is(bubble, uintptr(unsafe.Pointer(sema))) {
			continue
		}
		if before == nil {
			l.first = e.next
		} else {
			before.next = e.next
		}
		removed = e.bubble
		e.next, l.free = l.free, e
		break
	}
	unlock(&l.lock)
	return removed
}

func (l *replayList) has(bubble uint64, sema uintptr) bool {
	lock(&l.lock)
	e := l.first
	for e != nil && !e.is(bubble, sema) {
		e = e.next
	}
	unlock(&l.lock)
	return e != nil
}

func (e *replayEntry) is(bubble uint64, sema uintptr) bool {
	return e.sema == sema && (bubble == replayAnyBubble || e.bubble == bubble)
}

func replayHoldersOf(sema uintptr) *replayList {
	return &replayHolders[sema/4%uintptr(len(replayHolders))]
}

func replayWaitersOf(bubble uint64) *replayList {
	return &replayWaiters[bubble%uint64(len(replayWaiters))]
}

// replayLocked is called after an exclusive lock is taken.
//
//go:linkname replayLocked
func replayLocked(sema *uint32) {
	// A mutex that was never unlocked may have had this address.
	replayHoldersOf(uintptr(unsafe.Pointer(sema))).remove(replayAnyBubble, sema)
	replayRLocked(sema)
}

// replayUnlock is called before an exclusive lock is released. Any goroutine may release it.
//
//go:linkname replayUnlock
func replayUnlock(sema *uint32) {
	address := uintptr(unsafe.Pointer(sema))
	holder := replayHoldersOf(address).remove(replayAnyBubble, sema)
	bubble := getg().bubble
	fromOutside := holder != 0 && (bubble == nil || bubble.id != holder)
	if fromOutside && replayWasPassed(holder, address) {
		replayTooLate()
	}
}

// replayRLocked is called after a read lock is taken. One reader in the bubble makes a writer's wait durable, because
// the writer needs all readers to leave.
//
//go:linkname replayRLocked
func replayRLocked(sema *uint32) {
	if bubble := getg().bubble; bubble != nil {
		replayHoldersOf(uintptr(unsafe.Pointer(sema))).add(bubble.id, sema)
	}
}

// replayRUnlock is called before a read lock is released.
//
//go:linkname replayRUnlock
func replayRUnlock(sema *uint32) {
	address := uintptr(unsafe.Pointer(sema))
	holders := replayHoldersOf(address)
	if bubble := getg().bubble; bubble != nil && holders.remove(bubble.id, sema) != 0 {
		return
	}
	if replayPatience.Load() > 0 && replayAwaited(address) {
		replayStalled.Store(0) // this may have been one of a bubble's read locks, and more may follow
	}
}

// replayWait is called before a goroutine waits for a lock, and replayWaited after it.
func replayWait(sema *uint32) {
	if bubble := getg().bubble; bubble != nil {
		replayWaitersOf(bubble.id).add(bubble.id, sema)
	}
}

func replayWaited(sema *uint32, reason waitReason) {
	bubble := getg().bubble
	if bubble == nil {
		return
	}
	address := uintptr(unsafe.Pointer(sema))
	// All readers have left. If the bubble still counts as one, its read lock was released from outside.
	readerLeftOutside := reason == waitReasonSyncRWMutexLock && replayHoldersOf(address).has(bubble.id, address)
	if readerLeftOutside && replayWasPassed(bubble.id, address) {
		replayTooLate()
	}
	replayWaitersOf(bubble.id).remove(bubble.id, sema)
	replayStalled.Store(0)
}

// replayWaits reports whether a goroutine of an idle bubble waits for a lock, and whether one waits for a lock that
// the bubble does not hold.
func replayWaits(bubble *synctestBubble) (waits, outside bool) {
	waiters := replayWaitersOf(bubble.id)
	lock(&waiters.lock)
	for e := waiters.first; e != nil && !outside; e = e.next {
		if e.bubble == bubble.id {
			waits = true
			outside = !replayHoldersOf(e.sema).has(bubble.id, e.sema)
		}
	}
	unlock(&waiters.lock)
	return waits, outside
}

// replayPassWaiters notes that a bubble goes on without the goroutines that wait for locks.
func replayPassWaiters(bubble *synctestBubble) {
	waiters := replayWaitersOf(bubble.id)
	lock(&waiters.lock)
	for e := waiters.first; e != nil; e = e.next {
		if e.bubble == bubble.id {
			e.passes++
		}
	}
	unlock(&waiters.lock)
}

// replayMostPasses returns how often a bubble has gone on without the goroutine that has waited longest.
func replayMostPasses(bubble *synctestBubble) (most uint32) {
	waiters := replayWaitersOf(bubble.id)
	lock(&waiters.lock)
	for e := waiters.first; e != nil; e = e.next {
		if e.bubble == bubble.id {
			most = max(most, e.passes)
		}
	}
	unlock(&waiters.lock)
	return most
}

// replayWasPassed reports whether a bubble has gone on without a goroutine that still waits for this lock.
func replayWasPassed(bubble uint64, sema uintptr) (passed bool) {
	waiters := replayWaitersOf(bubble)
	lock(&waiters.lock)
	for e := waiters.first; e != nil; e = e.next {
		passed = passed || (e.passes > 0 && e.is(bubble, sema))
	}
	unlock(&waiters.lock)
	return passed
}

// replayAwaited reports whether a goroutine of any bubble waits for this lock.
func replayAwaited(sema uintptr) bool {
	for i := range replayWaiters {
		if waiters := &replayWaiters[i]; waiters.first != nil && waiters.has(replayAnyBubble, sema) {
			return true
		}
	}
	return false
}
