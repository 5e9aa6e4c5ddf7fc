package replay

import (
	"maps"
	"slices"
	"strings"
)

// An edit replaces a text that must be in a file exactly once.
type edit struct{ old, new string }

// edits are the changes to files of the standard library. Each is a call into the files below _std, which hold everything else.
var edits = map[string][]edit{
	"runtime/rand.go": {
		// Hashes begin with the same keys in every process.
		{"	globalRand.state.Init(*seed)\n", "	*seed = [32]byte{1}\n	globalRand.state.Init(*seed)\n"},
		// Real time decides when a thread starts, so it takes no number of the seed.
		after("	mp.chacha8.Init64(seed)\n", "	if replay.seeded {\n		return\n	}\n"),
		// Maps, math/rand, maphash.
		{"func rand() uint64 {\n", "func rand() uint64 {\n	if replay.seeded {\n		return replayRand()\n	}\n"},
	},
	"runtime/debug.go": {
		// A test cannot add processors. They would steal from the queue that replayPick reorders, and so run a goroutine twice.
		after("func GOMAXPROCS(n int) int {\n", "	if replay.seeded {\n		n = min(n, 1)\n	}\n"),
		after("func SetDefaultGOMAXPROCS() {\n", "	if replay.seeded {\n		return\n	}\n"),
	},
	"runtime/select.go": {
		{"cheaprandn(uint32(norder + 1))", "replayRandn(uint32(norder + 1))"},
		// A select starts the timers of its channels in this order.
		{"	return uintptr(unsafe.Pointer(c))\n", "	return c.born\n"},
	},
	"runtime/time.go": {
		{"t.rand = cheaprand()", "t.rand = replayTimer()"},
	},
	"runtime/synctest.go": {
		{"	gp.bubble = bubble\n	defer func() {\n", "	gp.bubble = bubble\n	replayEnter()\n	defer func() {\n		replayLeave()\n"},
	},
	"runtime/proc.go": {
		{"	finishDebugVarsSetup()\n", "	finishDebugVarsSetup()\n	replayInit()\n"},
		// A goroutine that is bound to a thread, as the first one is until main begins, makes other threads come and go in no order. They
		// take memory, so all addresses after it would differ.
		{"	needUnlock := true\n", "	needUnlock := !replay.seeded\n	if replay.seeded {\n		unlockOSThread()\n	}\n"},
		{"	needUnlock = false\n	unlockOSThread()\n",
			"	needUnlock = false\n	if replay.seeded {\n		lockOSThread()\n	}\n	unlockOSThread()\n"},
		// Which goroutine runs next.
		{"	if randomizeScheduler && next && randn(2) == 0 {\n",
			"	next = replayRunNext(gp, next)\n	if randomizeScheduler && next && randn(2) == 0 {\n"},
		{"func runqget(pp *p) (gp *g, inheritTime bool) {\n", "func runqget(pp *p) (gp *g, inheritTime bool) {\n	replayPick(pp)\n"},
		// The shared queue is looked at after a number of steps that others influence. Goroutines in a bubble stay out of it.
		{"	} else {\n		lock(&sched.lock)\n		globrunqput(gp)\n",
			"	} else if replay.bubbles != 0 && gp.bubble != nil {\n		runqput(pp, gp, false)\n" +
				"	} else {\n		lock(&sched.lock)\n		globrunqput(gp)\n"},
		// Real time must not stop a goroutine.
		{"func retake(now int64) uint32 {\n", "func retake(now int64) uint32 {\n	if replayHold(now) {\n		return 0\n	}\n"},
		{"		if scavenger.sysmonWake.Load() != 0 {\n", "		if replay.bubbles == 0 && scavenger.sysmonWake.Load() != 0 {\n"},
		{"func newproc(fn *funcval) {\n", "func newproc(fn *funcval) {\n	replayYield()\n"},
	},
	"runtime/chan.go": {
		{"	lock mutex\n", "	lock mutex\n	born uintptr\n"},
		{"	c.dataqsiz = uint(size)\n", "	c.dataqsiz = uint(size)\n	c.born = atomic.Xadduintptr(&replayChannels, 1)\n"},
		{"func chansend(c *hchan, ep unsafe.Pointer, block bool, callerpc uintptr) bool {\n",
			"func chansend(c *hchan, ep unsafe.Pointer, block bool, callerpc uintptr) bool {\n	replayYield()\n"},
		{"func chanrecv(c *hchan, ep unsafe.Pointer, block bool) (selected, received bool) {\n",
			"func chanrecv(c *hchan, ep unsafe.Pointer, block bool) (selected, received bool) {\n	replayYield()\n"},
		{"func closechan(c *hchan) {\n", "func closechan(c *hchan) {\n	replayYield()\n"},
	},
	"runtime/mgcpacer.go": {
		// The garbage collector comes after a number of bytes, not when it has time.
		{"func (c *gcControllerState) trigger() (uint64, uint64) {\n",
			"func (c *gcControllerState) trigger() (uint64, uint64) {\n	if replay.seeded {\n" +
				"		return c.heapMarked + replayHeap, c.heapMarked + replayHeap\n	}\n"},
	},
	"sync/rwmutex.go": {
		{"func (rw *RWMutex) RLock() {\n", "func (rw *RWMutex) RLock() {\n	replayYield()\n"},
	},
	"internal/sync/mutex.go": {
		{"starvationThresholdNs = 1e6\n", "starvationThresholdNs = 1 << 62\n"},
		{"func (m *Mutex) Lock() {\n", "func (m *Mutex) Lock() {\n	replayYield()\n"},
	},
	"crypto/internal/sysrand/rand.go": {
		{"func Read(b []byte) {\n", "func Read(b []byte) {\n	if replayFill(b) {\n		return\n	}\n"},
	},
}

// The hashes of maps have moved between Go 1.26 and 1.27. Both get the same changes: hashes are computed in Go, not by the processor's AES
// instructions, and take a pointer's number for its address.
var (
	hashes126 = map[string][]edit{
		"runtime/alg.go": {
			{"	useAeshash = true\n", "	for i := range hashkey {\n		hashkey[i] = uintptr(bootstrapRand())\n	}\n"},
		},
		"runtime/hash64.go": {
			{"import (\n", "import (\n	\"internal/runtime/maps\"\n"},
			{"	var a, b uintptr\n", "	if h, ok := maps.ReplayHash(p, seed, s); ok {\n		return h\n	}\n	var a, b uintptr\n"},
			{"	a := r8(p)\n", "	a := uintptr(maps.ReplayWord(uint64(r8(p))))\n"},
		},
	}
	hashes127 = map[string][]edit{
		"internal/runtime/maps/runtime_alg.go": {
			{"	// Install AES hash algorithms", "	return\n	// Install AES hash algorithms"},
		},
		"internal/runtime/maps/runtime_hash64.go": {
			{"	var a, b uintptr\n", "	if h, ok := ReplayHash(p, seed, s); ok {\n		return h\n	}\n	var a, b uintptr\n"},
			{"func memHash64Fallback(k uint64, seed uintptr) uintptr {\n", "func memHash64Fallback(k uint64, seed uintptr) uintptr {\n	k = ReplayWord(k)\n"},
		},
	}
)

// editsOf are all changes to a version of Go.
func editsOf(version string) map[string][]edit {
	all := maps.Clone(hashes127)
	if strings.HasPrefix(version, "go1.26") {
		all = maps.Clone(hashes126)
	}
	maps.Copy(all, edits)
	for name, more := range mutexEdits {
		all[name] = slices.Concat(all[name], more)
	}
	return all
}
