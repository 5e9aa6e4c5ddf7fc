package console

import (
	"slices"
	"sync"
)

// maxSentBack is how many dead letters the console remembers.
const maxSentBack = 1000

// sentBack lists the last dead letters that were sent back, so that a second click makes no duplicate unnoticed.
type sentBack struct {
	mu      sync.Mutex
	letters []letterID
}

type letterID struct {
	topic, topicID string
	partition      int32
	offset         int64
}

// add reports whether the letter is new.
func (s *sentBack) add(letter letterID) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if slices.Contains(s.letters, letter) {
		return false
	}
	s.letters = append(s.letters[max(0, len(s.letters)+1-maxSentBack):], letter)
	return true
}

func (s *sentBack) remove(letter letterID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.letters = slices.DeleteFunc(s.letters, func(l letterID) bool { return l == letter })
}
