package sequences

import "github.com/ottla-kafka/ottla/wire"

// maxOldTopics bounds each of the two maps of oldTopics.
const maxOldTopics = 1 << 14

// oldTopics has the names of deleted topics. A producer sends their ids until it has new metadata.
type oldTopics struct {
	recent, older map[wire.UUID]string // when recent is full it replaces older
}

// KeepTopic notes a topic that is deleted, by a client or by a reset.
func (k *Book) KeepTopic(id wire.UUID, name string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	t := &k.topics
	if t.recent == nil || len(t.recent) == maxOldTopics {
		t.older, t.recent = t.recent, map[wire.UUID]string{}
	}
	t.recent[id] = name
}

// OldTopic returns the name of a deleted topic.
func (k *Book) OldTopic(id wire.UUID) (name string, ok bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	name, ok = k.topics.recent[id]
	if !ok {
		name, ok = k.topics.older[id]
	}
	return name, ok
}
