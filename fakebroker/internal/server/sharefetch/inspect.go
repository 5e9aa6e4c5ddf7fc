package sharefetch

import (
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/share"
	"github.com/ottla-kafka/ottla/fakebroker/internal/sharepartition"
)

// LookAtShare calls look with a share partition, under its lock. It reports false if the share partition is not loaded
// here.
func (s *Manager) LookAtShare(key share.Key, look func(*sharepartition.Partition)) bool {
	s.mu.Lock()
	l := s.leaders[key]
	s.mu.Unlock()
	return l != nil && l.withState(look)
}

// ExpireLocks ends the acquisition locks that this broker has granted to a share group.
func (s *Manager) ExpireLocks(id string) {
	const forEver = 100 * 365 * 24 * time.Hour
	s.mu.Lock()
	all := s.ofGroup(id)
	s.mu.Unlock()
	for _, l := range all {
		l.expire(time.Now().Add(forEver))
	}
}

// LostLetters returns why dead letters of a share group were not written.
func (s *Manager) LostLetters(id string) (all []error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, lost := range s.lost {
		if lost.group == id {
			all = append(all, lost.err)
		}
	}
	return all
}

// DeadLetters returns how many dead letters this broker has written, and how many it has failed to write.
func (s *Manager) DeadLetters() (written, lost int64) {
	return s.lettersWritten.Load(), s.lettersLost.Load()
}
