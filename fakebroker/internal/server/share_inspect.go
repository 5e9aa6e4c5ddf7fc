package server

import (
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/share"
	"github.com/ottla-kafka/ottla/fakebroker/internal/sharepartition"
)

// LookAtShare calls look with a partition that this broker leads. It reports false if no member reads it here.
func (b *Broker) LookAtShare(key share.Key, look func(*sharepartition.Partition)) bool {
	b.shareLeaders.mu.Lock()
	l := b.shareLeaders.leaders[key]
	b.shareLeaders.mu.Unlock()
	return l != nil && l.with(look)
}

// ExpireLocks ends the locks that this broker has given to a share group.
func (b *Broker) ExpireLocks(id string) {
	const forEver = 100 * 365 * 24 * time.Hour
	b.shareLeaders.mu.Lock()
	all := b.shareLeaders.ofGroup(id)
	b.shareLeaders.mu.Unlock()
	for _, l := range all {
		l.expire(time.Now().Add(forEver))
	}
}

// LostLetters returns why dead letters of a share group were not written.
func (b *Broker) LostLetters(id string) (all []error) {
	b.shareLeaders.mu.Lock()
	defer b.shareLeaders.mu.Unlock()
	for _, lost := range b.shareLeaders.lost {
		if lost.group == id {
			all = append(all, lost.err)
		}
	}
	return all
}
