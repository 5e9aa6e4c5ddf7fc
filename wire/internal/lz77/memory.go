//go:build !purego

package lz77

import (
	"encoding/binary"
	"unsafe"
)

// All access without bounds checks is in this file. It goes through arrays of bytes, so neither alignment nor the
// machine's byte order matters. The compiler makes one instruction of each where the machine has one.

// input is the start of the block that is being compressed. The caller checks positions.
type input struct{ start unsafe.Pointer }

func inputOf(src []byte) input { return input{unsafe.Pointer(unsafe.SliceData(src))} }

func (in input) load8(at int) byte { return *(*byte)(unsafe.Add(in.start, at)) }

func (in input) load32(at int) uint32 {
	return binary.LittleEndian.Uint32((*[4]byte)(unsafe.Add(in.start, at))[:])
}

func (in input) load64(at int) uint64 {
	return binary.LittleEndian.Uint64((*[8]byte)(unsafe.Add(in.start, at))[:])
}

// output points to the next byte to write. It must stay inside its buffer, also after the last write.
type output struct{ next unsafe.Pointer }

func outputOf(dst []byte) output { return output{unsafe.Pointer(unsafe.SliceData(dst))} }

// since returns how many bytes were written after start.
func (o output) since(start output) int { return int(uintptr(o.next) - uintptr(start.next)) }

func (o output) skip(n int) output { return output{unsafe.Add(o.next, n)} }

func (o output) put8(b byte) output {
	*(*byte)(o.next) = b
	return o.skip(1)
}

// put writes the low n bytes of v, little endian, for n up to 4. It always overwrites 4 bytes.
func (o output) put(v uint32, n int) output {
	binary.LittleEndian.PutUint32((*[4]byte)(o.next)[:], v)
	return o.skip(n)
}

// copy writes the n bytes of in at from. It moves 16 bytes at a time, at least once. So it reads and overwrites up to
// 16 bytes more than n.
func (o output) copy(in input, from, n int) output {
	for i := 0; ; i += 16 {
		*(*[16]byte)(unsafe.Add(o.next, i)) = *(*[16]byte)(unsafe.Add(in.start, from+i))
		if i+16 >= n {
			return o.skip(n)
		}
	}
}
