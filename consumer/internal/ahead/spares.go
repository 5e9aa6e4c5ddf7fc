package ahead

import "slices"

// spares are buffers that the reader has returned, the oldest first.
type spares struct {
	list  [][]byte
	bytes int64
}

func (s *spares) put(buffer []byte) {
	s.list = append(s.list, buffer[:0])
	s.bytes += int64(cap(buffer))
}

// get returns the newest buffer of that size, which is most likely in a CPU's cache. If there is none, it returns nil and
// drops the oldest, so that sizes which no longer occur die out.
func (s *spares) get(size int64) []byte {
	for i, buffer := range slices.Backward(s.list) {
		if int64(cap(buffer)) == size {
			s.list = slices.Delete(s.list, i, i+1)
			s.bytes -= size
			return buffer
		}
	}
	s.shrink(s.bytes - 1)
	return nil
}

// shrink drops buffers until at most so many bytes are left.
func (s *spares) shrink(bytes int64) {
	for len(s.list) > 0 && s.bytes > bytes {
		s.bytes -= int64(cap(s.list[0]))
		s.list[0] = nil
		s.list = s.list[1:]
	}
}
