package topics

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// newTopicGrace is how long a topic may be unknown to brokers when it has just been created.
const newTopicGrace = 3 * time.Second

// Describe returns the id and partition count of each subscribed topic. It waits up to newTopicGrace for topics that
// do not exist.
func Describe(ctx context.Context, cl *client.Client, s *Subscription) (map[string]Snapshot, error) {
	names := s.Topics
	if s.Pattern != nil {
		names = nil
	} else if len(names) == 0 {
		return nil, nil
	}
	for began := time.Now(); ; {
		all, err := list(ctx, cl, names)
		if err != nil {
			return nil, fmt.Errorf("consumer: finding the partitions to read: %w", err)
		}
		found, missing := map[string]Snapshot{}, ""
		for _, t := range all {
			switch code := errcode.Code(t.ErrorCode); {
			case t.Name == nil || (s.Pattern != nil && !s.matches(&t)):
			case code == errcode.None:
				found[*t.Name] = Snapshot{t.TopicId, int32(len(t.Partitions))}
			case isMissing(code):
				missing = *t.Name
			default:
				return nil, &client.OpError{Op: "Metadata", Topic: *t.Name, Partition: -1, Err: code}
			}
		}
		if missing == "" {
			return found, nil
		}
		if time.Since(began) >= newTopicGrace {
			return nil, &client.OpError{Op: "Metadata", Topic: missing, Partition: -1, Err: client.ErrUnknownTopic}
		}
		if err := wait.Sleep(ctx, cl.Config().RetryBackoff); err != nil {
			return nil, err
		}
	}
}

// list requests the metadata of topics; nil means all.
func list(ctx context.Context, cl *client.Client, names []string) ([]message.MetadataResponseTopic, error) {
	req := message.NewMetadataRequest()
	req.AllowAutoTopicCreation, req.Topics = false, nil
	for _, name := range names {
		req.Topics = append(req.Topics, message.MetadataRequestTopic{Name: &name})
	}
	resp, err := cl.Request(ctx, client.AnyBroker().Versions(1, 0), req)
	if err != nil {
		return nil, err
	}
	return resp.(*message.MetadataResponse).Topics, nil
}

// Snapshot is a topic's id and partition count at one time. A topic that did not exist has no partitions.
type Snapshot struct {
	ID         wire.UUID
	Partitions int32
}

// Now requests the metadata of topics; nil means all. It leaves out topics with errors such as a failed
// authorization.
func Now(ctx context.Context, cl *client.Client, names []string) (map[string]Snapshot, error) {
	all, err := list(ctx, cl, names)
	out := map[string]Snapshot{}
	for _, t := range all {
		if code := errcode.Code(t.ErrorCode); t.Name != nil && (code == errcode.None || isMissing(code)) {
			out[*t.Name] = Snapshot{t.TopicId, int32(len(t.Partitions))}
		}
	}
	return out, err
}

func isMissing(code errcode.Code) bool {
	return code == errcode.UnknownTopicOrPartition || code == errcode.LeaderNotAvailable
}

// Changed reports whether the client's view of some topics is out of date.
func Changed(ctx context.Context, cl *client.Client, names []string) bool {
	known := cl.Topology()
	slices.Sort(names)
	names = slices.DeleteFunc(slices.Compact(names), func(name string) bool { return known.Topic(name) == nil })
	if len(names) == 0 {
		return false
	}

	now, err := Now(ctx, cl, names)
	return err == nil && slices.ContainsFunc(names, func(name string) bool {
		return int(now[name].Partitions) != len(known.Topic(name).Partitions)
	})
}
