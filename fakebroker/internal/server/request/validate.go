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

func OrEmpty(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}

// CheckMetadata checks what a version cannot say.
func CheckMetadata(req *message.MetadataRequest, version int16) errcode.Code {
	if version >= 12 {
		return errcode.None
	}
	for i := range req.Topics {
		if req.Topics[i].Name == nil || !req.Topics[i].TopicId.IsZero() {
			return errcode.InvalidRequest
		}
	}
	return errcode.None
}

// StreamsTopics are the names of all topics of a topology, each once.
func StreamsTopics(req *message.StreamsGroupHeartbeatRequest) (names []string) {
	if req.Topology == nil {
		return nil
	}
	for i := range req.Topology.Subtopologies {
		s := &req.Topology.Subtopologies[i]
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

// CheckStreamsTopics says which topics a topology may not have, "" for none.
func CheckStreamsTopics(names []string) string {
	prohibited := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !image.Internal(name) })
	if len(prohibited) > 0 {
		return fmt.Sprintf("Use of Kafka internal topics %s in a Kafka Streams topology is prohibited.", strings.Join(prohibited, ","))
	}
	invalid := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return controller.ValidateTopicName(name) == "" })
	if len(invalid) > 0 {
		return fmt.Sprintf("Topic names %s are not valid topic names.", strings.Join(invalid, ","))
	}
	return ""
}
