package ahead

import "math/bits"

// spares are buffers that the reader has returned. Each has the size that its last batch has grown it to.
type spares struct {
	byClass [bits.UintSize][][]byte // stacks, so that the next buffer is the one most likely in a CPU's cache
	bytes   int64
}

// classOf returns the same number for all sizes from one power of two to the next.
func classOf(size int64) int { return bits.Len(uint(size)) }

func (s *spares) put(buffer []byte) {
	class := classOf(int64(cap(buffer)))
	s.byClass[class] = append(s.byClass[class], buffer[:0])
	s.bytes += int64(cap(buffer))
}

// get returns a buffer for a batch with that reservation, of at most so many bytes, or nil. Real batches differ widely in
// size, and a reservation is too large on purpose. So any buffer is better than a new one: the decoder grows one that is
// too small. There are then never more buffers than the window has had batches at once.
func (s *spares) get(reserved, most int64) []byte {
	fits := classOf(reserved / 2)
	for class := fits; class <= classOf(most); class++ {
		if buffer := s.pop(class, most); buffer != nil {
			return buffer
		}
	}
	for class := fits - 1; class > 0; class-- {
		if buffer := s.pop(class, most); buffer != nil {
			return buffer
		}
	}
	return nil
}

func (s *spares) pop(class int, most int64) []byte {
	stack := s.byClass[class]
	last := len(stack) - 1
	if last < 0 || int64(cap(stack[last])) > most {
		return nil
	}
	buffer := stack[last]
	stack[last] = nil
	s.byClass[class] = stack[:last]
	s.bytes -= int64(cap(buffer))
	return buffer
}

// shrink drops the largest buffers until at most so many bytes are left.
func (s *spares) shrink(bytes int64) {
	for class := len(s.byClass) - 1; class > 0 && s.bytes > bytes; {
		if s.pop(class, s.bytes) == nil {
			class--
		}
	}
}
