package sending

import "slices"

const (
	// maxExactKeys take about 5 MiB.
	maxExactKeys = 1 << 18
	// A filter has 16 MiB. It mistakes a free key for a held one with a chance of about one in a million at a million
	// keys, and one in 200 at ten million.
	filterBits, bitsPerKey = 1 << 27, 4
)

// keySet has hashes of keys. Beyond maxExactKeys it becomes a Bloom filter, which bounds its memory. A filter never
// misses a key, so the order holds. It may block a key that it does not have, and that row then waits for a sweep.
//
// The zero value is an empty set.
type keySet struct {
	exact  map[uint64]struct{} // nil once there is a filter
	filter []uint64
	salt   uint64 // differs for each sweep, so that the next one does not repeat the filter's mistakes
}

func (s *keySet) add(keys []uint64) {
	for _, k := range keys {
		switch {
		case s.filter != nil:
			s.mark(k)
		case s.exact == nil:
			s.exact = map[uint64]struct{}{k: {}}
		default:
			s.exact[k] = struct{}{}
		}
		if len(s.exact) > maxExactKeys {
			s.becomeFilter()
		}
	}
}

func (s *keySet) becomeFilter() {
	s.filter = make([]uint64, filterBits/64)
	for k := range s.exact {
		s.mark(k)
	}
	s.exact = nil
}

func (s *keySet) mark(key uint64) {
	for _, bit := range s.bitsOf(key) {
		s.filter[bit/64] |= 1 << (bit % 64)
	}
}

func (s *keySet) blocks(keys []uint64) bool { return slices.ContainsFunc(keys, s.mayHave) }

func (s *keySet) mayHave(key uint64) bool {
	if s.filter == nil {
		_, has := s.exact[key]
		return has
	}
	for _, bit := range s.bitsOf(key) {
		if s.filter[bit/64]&(1<<(bit%64)) == 0 {
			return false
		}
	}
	return true
}

func (s *keySet) bitsOf(key uint64) (bits [bitsPerKey]uint64) {
	x := key ^ mix(s.salt)
	for i := range bits {
		x = mix(x)
		bits[i] = x % filterBits
	}
	return bits
}

// mix is a step of SplitMix64.
func mix(x uint64) uint64 {
	x += 0x9e3779b97f4a7c15
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}
