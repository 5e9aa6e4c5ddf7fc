package api

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/wire/message"
)

// streamsTopicMaker knows which internal topics of streams applications are being made, and why some could not be. Every member of
// a group may ask for them at the same time.
type streamsTopicMaker struct {
	mu     sync.Mutex
	making map[string]bool
	failed map[string]streamsTopicFailure // until they are tried again
}

type streamsTopicFailure struct {
	text  string
	until time.Time
}

// begin returns those of some topics that nobody is making, and that have not failed a moment ago.
func (m *streamsTopicMaker) begin(topics []message.CreatableTopic, now time.Time) []message.CreatableTopic {
	m.mu.Lock()
	defer m.mu.Unlock()
	for name, f := range m.failed {
		if !now.Before(f.until) {
			delete(m.failed, name)
		}
	}
	if m.making == nil {
		m.making, m.failed = make(map[string]bool), make(map[string]streamsTopicFailure)
	}
	all := slices.DeleteFunc(slices.Clone(topics), func(t message.CreatableTopic) bool { return m.making[t.Name] || m.failed[t.Name].text != "" })
	for _, t := range all {
		m.making[t.Name] = true
	}
	return all
}

// end notes how it went; text is "" when the topic is there.
func (m *streamsTopicMaker) end(name, text string, until time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if delete(m.making, name); text != "" {
		m.failed[name] = streamsTopicFailure{text, until}
	}
}

// maxFailuresReported bounds how many failures one answer names.
const maxFailuresReported = 5

// failures says which of some topics could not be made, and why.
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
