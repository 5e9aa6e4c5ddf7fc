package groupmember

import (
	"regexp"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/groupmember/internal/machine"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/message"
)

// view adapts the client's metadata to machine.View.
type view struct{ *client.Topology }

// Topic is what is known of a topic.
func (v view) Topic(name string) (topic machine.TopicRacks, exists, known bool) {
	t := v.Topology.Topic(name)
	if t == nil {
		return topic, false, false
	}
	if len(t.Partitions) == 0 {
		return topic, false, true
	}
	topic = machine.TopicRacks{Name: name, Racks: make([][]string, len(t.Partitions))}
	for i := range t.Partitions {
		for _, r := range t.Partitions[i].Replicas {
			topic.Racks[i] = append(topic.Racks[i], v.Brokers[r].Rack)
		}
	}
	return topic, true, true
}

// Name is the name of a topic id.
func (v view) Name(id wire.UUID) (string, bool) {
	if t := v.TopicByID(id); t != nil && t.Name != "" {
		return t.Name, true
	}
	return "", false
}

// track makes the client keep the metadata of these topics, in place of the previous set. Topics that were found by id
// are tracked separately.
func (m *Member) track(topics []string) {
	seam.AddTopics(m.cl, topics...) // first, so that the client never drops those that stay
	seam.RemoveTopics(m.cl, m.tracked...)
	m.tracked = topics
}

// untrack stops tracking all topics when the member ends.
func (m *Member) untrack() {
	m.track(nil)
	m.mu.Lock()
	names := m.byID
	m.byID = nil
	m.mu.Unlock()
	seam.RemoveTopics(m.cl, names...)
}

// findNames resolves topic ids to names in the background, and tracks those topics so that the next metadata has them.
func (m *Member) findNames(ids []wire.UUID) {
	req := message.NewMetadataRequest()
	req.AllowAutoTopicCreation = false
	for _, id := range ids {
		req.Topics = append(req.Topics, message.MetadataRequestTopic{TopicId: id})
	}
	m.group.Go(func() { // ends with m.ctx
		resp, err := m.cl.Request(m.ctx, client.AnyBroker().Versions(12, 0), req)
		if err != nil {
			seam.Warn(m.cl, 0, "kafka group member: names of assigned topics are not known yet", "group", m.cfg.GroupID, "topics", len(ids), "error", err)
			return // the machine will retry
		}
		for _, t := range resp.(*message.MetadataResponse).Topics {
			if t.Name != nil && t.ErrorCode == 0 {
				m.found(*t.Name)
			}
		}
	})
}

// found tracks a topic that was found by its id, and remembers it for untrack. It tracks first, because untrack may run
// at any moment and removes what is remembered.
func (m *Member) found(name string) {
	seam.AddTopics(m.cl, name)
	m.mu.Lock()
	again := m.ended || slices.Contains(m.byID, name)
	if !again {
		m.byID = append(m.byID, name)
	}
	m.mu.Unlock()
	if again {
		seam.RemoveTopics(m.cl, name)
		m.cl.RefreshMetadata()
	}
}

// discover looks for topics that match the pattern, for the classic protocol.
func (m *Member) discover() {
	for {
		m.discoverOnce()
		select {
		case <-m.ctx.Done():
			return
		case <-m.look:
		case <-time.After(m.cfg.DiscoverEvery):
		}
	}
}

func (m *Member) discoverOnce() {
	m.mu.Lock()
	pattern := m.pattern
	m.mu.Unlock()
	if pattern == nil {
		return // subscribed by name meanwhile
	}
	req := message.NewMetadataRequest()
	req.Topics = nil // no list means all topics
	resp, err := m.cl.Request(m.ctx, client.AnyBroker().Versions(1, 0), req)
	if err != nil {
		seam.Warn(m.cl, 0, "kafka group member: topics cannot be listed", "group", m.cfg.GroupID, "pattern", pattern.String(), "error", err)
		return
	}
	topics := []string{}
	for _, t := range resp.(*message.MetadataResponse).Topics {
		exists := t.Name != nil && t.ErrorCode == 0
		excluded := t.IsInternal && m.cfg.ExcludeInternal
		if exists && !excluded && pattern.MatchString(*t.Name) {
			topics = append(topics, *t.Name)
		}
	}
	m.mu.Lock()
	still := m.pattern == pattern
	m.mu.Unlock()
	if still {
		m.step(machine.Subscribed{Topics: topics, Regex: pattern.String()})
	}
}

// whole compiles re2 so that it must match a whole name. It panics if re2 is invalid.
func whole(re2 string) *regexp.Regexp {
	if re, err := regexp.Compile("^(?:" + re2 + ")$"); err == nil {
		return re
	}
	return regexp.MustCompile("^(?:" + re2 + `\E)$`) // an open \Q has quoted the end
}
