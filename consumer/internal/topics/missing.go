package topics

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// missingAfter is how long a topic may be unknown before the log says so: it may have been created a moment ago.
const missingAfter = 3 * time.Second

// missing returns the topics that do not exist. checked is false if the metadata request failed.
func missing(ctx context.Context, cl *client.Client, topics []string) (missing []string, checked bool) {
	var unknown []string
	for _, name := range topics {
		if t := cl.Topology().Topic(name); t == nil || len(t.Partitions) == 0 {
			unknown = append(unknown, name)
		}
	}
	if len(unknown) == 0 {
		return nil, true
	}
	ctx, cancel := context.WithTimeout(ctx, cl.Config().RequestTimeout)
	defer cancel()
	all, err := list(ctx, cl, unknown)
	for _, t := range all {
		if t.Name != nil && errcode.Code(t.ErrorCode) == errcode.UnknownTopicOrPartition {
			missing = append(missing, *t.Name)
		}
	}
	return missing, err == nil
}

// Problem describes why a topic cannot be read.
func Problem(name string, code errcode.Code) string {
	if code == errcode.UnknownTopicOrPartition {
		return "topic " + name + " does not exist"
	}
	return fmt.Sprintf("topic %s cannot be read: %v", name, code)
}

// WarnIfGone warns about topics that were deleted or became unauthorized since the last check. A group would just
// revoke their partitions without an error.
func WarnIfGone(cl *client.Client, group string, before, now map[string]errcode.Code) {
	for _, name := range slices.Sorted(maps.Keys(now)) {
		was, known := before[name]
		code := now[name]
		neverExisted := !known && code == errcode.UnknownTopicOrPartition
		if code != errcode.None && code != was && !neverExisted { // WarnIfMissing covers topics that never existed
			cl.Logger().Warn("kafka consumer: "+Problem(name, code), "topic", name, "group", group)
		}
	}
}

// WarnIfMissing warns, once, of topics that do not exist. It returns when it has checked them, or when ctx ends.
func WarnIfMissing(ctx context.Context, cl *client.Client, group string, topics []string) {
	for pause := missingAfter; wait.Sleep(ctx, pause) == nil; pause = 10 * time.Second {
		names, checked := missing(ctx, cl, topics)
		for _, name := range names {
			text := "kafka consumer: topic " + name + " does not exist"
			if other := seam.SimilarTopic(ctx, cl, name); other != "" {
				text += "; did you mean " + other + "?"
			}
			cl.Logger().Warn(text, "topic", name, "group", group)
		}
		if checked {
			return
		}
	}
}

// Codes returns the metadata error code of each subscribed topic: None, or why it cannot be read. s may be nil.
func (s *Subscription) Codes(top *client.Topology) map[string]errcode.Code {
	codes := map[string]errcode.Code{}
	if s == nil {
		return codes
	}
	for _, name := range s.Topics {
		if t := top.Topic(name); t != nil && (t.Err == errcode.UnknownTopicOrPartition || !t.Err.Retriable()) {
			codes[name] = t.Err
		}
	}
	return codes
}
