package maps

import (
	"internal/runtime/atomic"
	"unsafe"
)

// The order of a map follows the hashes of its keys, and the hash of a pointer follows its address. Addresses depend on all that was
// allocated before, down to the environment variables. So a seeded run numbers pointers as it first hashes them, and hashes the number.

const (
	replayHeapBits   = 37 // of an address, counted from the start of the heap
	replayNumberBits = 64 - replayHeapBits
	replaySlots      = 1 << 18
)

var replayPointers struct {
	heap  uint64                     // where it starts at the earliest; 0 without a seed
	last  atomic.Uint64              // number
	slots [replaySlots]atomic.Uint64 // address and number; a slot that is taken never changes
}

// ReplayInit has pointers numbered from now on. It takes any address in the heap.
func ReplayInit(address uintptr) { replayPointers.heap = uint64(address) - 1<<30 }

// ReplayEnter starts to count anew. Two pointers with one number only share a hash.
func ReplayEnter() { replayPointers.last.Store(0) }

// ReplayWord returns the number of a pointer, and any other word as it is. An integer that looks like a pointer gets a number, too. That
// does no harm, as a word gets the same answer each time.
func ReplayWord(word uint64) uint64 {
	t := &replayPointers
	address := word - t.heap
	if address>>replayHeapBits != 0 || address == 0 || t.heap == 0 {
		return word
	}
	const numbers = 1<<replayNumberBits - 1
	for i := range uint64(32) {
		slot := &t.slots[(replaySpread(address)+i)%replaySlots]
		if slot.Load() == 0 {
			slot.CompareAndSwap(0, address<<replayNumberBits|t.last.Add(1)&numbers)
		}
		if s := slot.Load(); s>>replayNumberBits == address {
			return s & numbers
		}
	}
	return word // the table is full
}

// ReplayHash hashes a key of several words, such as a struct. ok says that there is a pointer in it.
func ReplayHash(key unsafe.Pointer, seed, size uintptr) (hash uintptr, ok bool) {
	h, rest := uint64(seed), unsafe.Slice((*byte)(key), size)
	for ; len(rest) >= 8; rest = rest[8:] {
		var word uint64
		*(*[8]byte)(unsafe.Pointer(&word)) = [8]byte(rest)
		number := ReplayWord(word)
		h, ok = replaySpread(h^number), ok || number != word
	}
	for i := 0; ok && i < len(rest); i++ {
		h = replaySpread(h ^ uint64(rest[i]))
	}
	return uintptr(h), ok
}

func replaySpread(x uint64) uint64 {
	x *= 0x9e3779b97f4a7c15
	return x ^ x>>32
}
