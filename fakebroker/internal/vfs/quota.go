package vfs

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/ottla-kafka/ottla/fakebroker/internal/wait"
)

// A Quota counts and limits the bytes of in-memory file systems. A MemFS only counts. Its users call Admit before they
// write, because only they know which writes must succeed so that data can still be deleted. It is safe for concurrent
// use.
type Quota struct {
	limit   int64  // 0: the limit of the process applies, to all its bytes
	parent  *Quota // which counts these bytes, too
	used    atomic.Int64
	refused atomic.Int64 // size of the last write that was refused, until it would fit
	step    atomic.Int64 // how many steps of the limit the last write near it has reached
	pressed wait.Signal
}

// ProcessQuota counts the bytes of all other quotas. Its limit is a third of the memory that the process may use:
// Go's heap grows to twice the live data, and replicas and coordinators may go a little beyond the limit.
var ProcessQuota = new(Quota)

var processLimit = sync.OnceValue(func() int64 { return max(usableMemory()/3, leastProcessLimit) })

// leastProcessLimit is the minimum of the process's limit.
const leastProcessLimit = 16 << 20

// NewQuota returns the quota of one cluster. The limit is in bytes; with 0, it shares that of the process.
func NewQuota(limit int64) *Quota { return &Quota{limit: limit, parent: ProcessQuota} }

// Limit returns the limit in bytes.
func (q *Quota) Limit() int64 {
	if q.limit == 0 {
		return processLimit()
	}
	return q.limit
}

// Used returns how many bytes count toward the limit.
func (q *Quota) Used() int64 {
	if q.limit == 0 {
		return ProcessQuota.used.Load()
	}
	return q.used.Load()
}

// Pressure says how urgently memory must be freed.
type Pressure int

// The levels of pressure.
const (
	NoPressure Pressure = iota
	Scarce              // more than three quarters of the limit are in use
	Full                // writes are refused, or will be soon
)

// Pressure returns the current level.
func (q *Quota) Pressure() Pressure {
	refused := q.refused.Load()
	level := q.pressureAt(q.Used() + refused)
	if level != Full {
		q.refused.CompareAndSwap(refused, 0)
	}
	return level
}

func (q *Quota) pressureAt(used int64) Pressure {
	farBelowAnyLimit := q.limit == 0 && used < leastProcessLimit/2
	if farBelowAnyLimit { // saves the system calls that find the limit
		return NoPressure
	}
	switch limit := q.Limit(); {
	case used > limit-limit/16:
		return Full
	case used > limit-limit/4:
		return Scarce
	}
	return NoPressure
}

// Pressed returns a channel that is closed when it is worth trying to free memory again: a write was refused, use has
// changed by a step near the limit, or Recheck has found pressure. Only users of this quota close it, so it may belong
// to a bubble of testing/synctest.
func (q *Quota) Pressed() <-chan struct{} { return q.pressed.Next() }

// Recheck closes the channel of Pressed if there is pressure. Call it periodically: records expire without a write,
// and other clusters use the memory of the process.
func (q *Quota) Recheck() {
	if q.Pressure() != NoPressure {
		q.pressed.Notify()
	}
}

func (q *Quota) add(bytes int64) {
	for ; q != nil; q = q.parent {
		q.used.Add(bytes)
	}
}

// pressureSteps is the number of steps that a limit has; see Pressed.
const pressureSteps = 32

// leastReserve lets a few large batches exceed a small limit.
const leastReserve = 4 << 20

// Admit returns an error if more bytes would exceed the limit; IsFull is true for it. With reserve, a quarter more is allowed.
func (q *Quota) Admit(bytes int, reserve bool) error {
	want := q.Used() + int64(bytes)
	if q.pressureAt(want) == NoPressure {
		if q.step.Load() != 0 {
			q.step.Store(0)
		}
		return nil
	}
	limit := q.Limit()
	step := want / max(limit/pressureSteps, 1)
	before := q.step.Swap(step)
	if over := want - limit; over <= 0 || (reserve && over <= max(limit/4, leastReserve)) {
		if step != before {
			q.pressed.Notify()
		}
		return nil
	}
	if int64(bytes) <= limit { // else no freed memory could help
		q.refused.Store(int64(bytes))
		q.pressed.Notify()
	}
	return &memoryFull{limit: limit, automatic: q.limit == 0}
}

// memoryFull is the error of a Quota. It is a full disk to errors.Is.
type memoryFull struct {
	limit     int64
	automatic bool
}

func (e *memoryFull) Error() string {
	why := ""
	if e.automatic {
		why = ", a third of the memory that the process may use"
	}
	return fmt.Sprintf("the data in memory has reached its limit of %s%s: "+
		"delete topics, keep the data on disk with --data, or raise --memory-limit (in Go: the options Dir and MemoryLimit)",
		inWords(e.limit), why)
}

func (e *memoryFull) Unwrap() error { return syscall.ENOSPC }

// IsMemoryFull reports whether a Quota has refused a write.
func IsMemoryFull(err error) bool {
	_, ok := errors.AsType[*memoryFull](err)
	return ok
}

func inWords(bytes int64) string {
	if bytes < 1e6 {
		return strconv.FormatInt(bytes, 10) + " bytes"
	}
	return strconv.FormatFloat(math.Round(float64(bytes)/1e5)/10, 'f', -1, 64) + " MB"
}

// Charge makes q count this file system's bytes from now on; nil stops the counting. Bytes that a clone shares with its
// source do not count.
func (m *MemFS) Charge(q *Quota) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.quota = q
	if m.root != nil {
		charge(m.root, q)
	}
}

// charge moves a file, or all files in a directory, to another quota. MemFS.mu must be held.
func charge(entry any, q *Quota) {
	switch v := entry.(type) {
	case *directory:
		for _, e := range v.entries {
			charge(e, q)
		}
	case *inode:
		v.mu.Lock()
		defer v.mu.Unlock()
		v.quota.add(-v.charged)
		v.quota, v.charged = q, 0
		v.account()
	}
}

// account brings the quota up to date after a change. mu is held.
func (n *inode) account() {
	if own := max(n.size-n.shared, 0); n.quota != nil && own != n.charged {
		n.quota.add(own - n.charged)
		n.charged = own
	}
}

// QuotaOf returns the quota that counts a file system; nil for a disk, and for a MemFS without one.
func QuotaOf(fsys FS) *Quota {
	m, ok := bottom(fsys).(*MemFS)
	if !ok {
		return nil
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.quota
}
