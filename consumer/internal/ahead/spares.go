package ahead

import (
	"slices"
	"sort"
)

// spares are buffers that the reader has returned, the smallest first. Each has the size that its batches have grown it to.
type spares struct {
	list  [][]byte
	bytes int64
}

// below returns how many buffers are smaller than that size.
func (s *spares) below(size int64) int {
	return sort.Search(len(s.list), func(i int) bool { return int64(cap(s.list[i])) >= size })
}

func (s *spares) put(buffer []byte) {
	s.list = slices.Insert(s.list, s.below(int64(cap(buffer))), buffer[:0])
	s.bytes += int64(cap(buffer))
}

// get returns the smallest buffer that has the expected size, or else the largest one, which the decoder may grow. Real
// batches differ widely in size, so any buffer is better than a new one. It returns nil if none has at most most bytes.
func (s *spares) get(expected, most int64) []byte {
	i := min(s.below(expected), s.below(most+1)-1)
	if i < 0 {
		return nil
	}
	return s.remove(i)
}

func (s *spares) remove(i int) []byte {
	buffer := s.list[i]
	s.list = slices.Delete(s.list, i, i+1)
	s.bytes -= int64(cap(buffer))
	return buffer
}

// shrink drops the smallest buffers, which are the least use, until at most so many bytes are left.
func (s *spares) shrink(bytes int64) {
	for len(s.list) > 0 && s.bytes > bytes {
		s.remove(0)
	}
}
