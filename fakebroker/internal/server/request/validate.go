package request

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/controller"
	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// OrEmpty returns the value of a nullable string, or "" for null.
func OrEmpty(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}

// CheckMetadata rejects topic ids and null names in a Metadata request before version 12.
func CheckMetadata(req *message.MetadataRequest, version int16) errcode.Code {
	if version >= 12 {
		return errcode.None
	}
	for _, t := range req.Topics {
		if t.Name == nil || !t.TopicId.IsZero() {
			return errcode.InvalidRequest
		}
	}
	return errcode.None
}

// StreamsTopics returns the sorted, distinct topic names of a heartbeat's topology.
func StreamsTopics(req *message.StreamsGroupHeartbeatRequest) (names []string) {
	if req.Topology == nil {
		return nil
	}
	for _, s := range req.Topology.Subtopologies {
		names = append(append(names, s.SourceTopics...), s.RepartitionSinkTopics...)
		for _, t := range s.RepartitionSourceTopics {
			names = append(names, t.Name)
		}
		for _, t := range s.StateChangelogTopics {
			names = append(names, t.Name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// CheckStreamsTopics returns Kafka's error message if a topology has internal or invalid topic names, and "" otherwise.
func CheckStreamsTopics(names []string) string {
	prohibited := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !image.Internal(name) })
	if len(prohibited) > 0 {
		return fmt.Sprintf("Use of Kafka internal topics %s in a Kafka Streams topology is prohibited.",
			strings.Join(prohibited, ","))
	}
	invalid := slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		return controller.ValidateTopicName(name) == ""
	})
	if len(invalid) > 0 {
		return fmt.Sprintf("Topic names %s are not valid topic names.", strings.Join(invalid, ","))
	}
	return ""
}
