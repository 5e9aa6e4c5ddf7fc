package api

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/wire/message"
)

// streamsTopicMaker tracks which internal topics of streams applications are being created, and which have failed. All
// members of a group may request the same topics at once.
type streamsTopicMaker struct {
	mu     sync.Mutex
	making map[string]bool
	failed map[string]streamsTopicFailure // kept until the next attempt is allowed
}

type streamsTopicFailure struct {
	text  string
	until time.Time
}

// begin returns the topics to create now, and marks them as in progress. It skips those in progress or recently failed.
func (m *streamsTopicMaker) begin(topics []message.CreatableTopic, now time.Time) []message.CreatableTopic {
	m.mu.Lock()
	defer m.mu.Unlock()
	maps.DeleteFunc(m.failed, func(_ string, f streamsTopicFailure) bool { return !now.Before(f.until) })
	if m.making == nil {
		m.making, m.failed = make(map[string]bool), make(map[string]streamsTopicFailure)
	}
	all := slices.DeleteFunc(slices.Clone(topics), func(t message.CreatableTopic) bool {
		return m.making[t.Name] || m.failed[t.Name].text != ""
	})
	for _, t := range all {
		m.making[t.Name] = true
	}
	return all
}

// end records the result of a creation. text is "" if the topic exists now.
func (m *streamsTopicMaker) end(name, text string, until time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.making, name)
	if text != "" {
		m.failed[name] = streamsTopicFailure{text, until}
	}
}

// maxFailuresReported limits how many failures one response lists.
const maxFailuresReported = 5

// failures lists which of the topics have recently failed, and why.
func (m *streamsTopicMaker) failures(topics []message.CreatableTopic, now time.Time) string {
	m.mu.Lock()
	defer m.mu.Unlock()
	var all []string
	for _, t := range topics {
		if f, ok := m.failed[t.Name]; ok && now.Before(f.until) && len(all) < maxFailuresReported {
			all = append(all, fmt.Sprintf("%s (%s)", t.Name, f.text))
		}
	}
	return strings.Join(all, ", ")
}
