package group

import (
	"maps"
	"slices"

	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
)

// A tally counts members by name, such as a topic or pattern that they subscribe to, so that one member's change does
// not walk all others. The zero value is empty.
type tally map[string]int

func (t *tally) add(n int, names ...string) {
	for _, name := range names {
		if *t == nil {
			*t = make(tally)
		}
		(*t)[name] += n
		if (*t)[name] == 0 {
			delete(*t, name)
		}
	}
}

// topicHashes caches topic hashes for one metadata image, because hashing a topic visits all its partitions.
type topicHashes struct {
	of     *image.Image
	byName map[string]int64
}

// hashOf returns the metadata hash of those topics that exist.
func (m *Machine) hashOf(topics tally) int64 {
	img, known := m.env.Image, &m.hashes
	if known.of != img {
		*known = topicHashes{of: img, byName: make(map[string]int64)}
	}
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(topics)), func(name string) bool { return img.Topic(name) == nil })
	return hashTopics(names, func(name string) int64 {
		hash, ok := known.byName[name]
		if !ok {
			t := img.Topic(name)
			hash = hashTopic(t.ID, name, racksOf(img, t))
			known.byName[name] = hash
		}
		return hash
	})
}
