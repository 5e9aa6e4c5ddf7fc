package fakebroker

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/fakebroker/internal/storage"
	"github.com/ottla-kafka/ottla/wire/record"
)

// DeadLetter is a record that a share group has moved to its dead letter queue (DLQ).
type DeadLetter struct {
	TopicPartition        // of the original record
	Offset         int64  // of the record
	Count          int    // its delivery count
	Reason         string // a member rejected it, or it reached the delivery limit
	Key, Value     []byte // only with the group config errors.deadletterqueue.copy.record.enable
}

// DeadLetters returns what a share group has written to its dead letter topic (errors.deadletterqueue.topic.name). It does not wait:
// call AwaitAccepted first. If letters could not be written, the error says why.
func (k *Cluster) DeadLetters(ctx context.Context, group string) ([]DeadLetter, error) {
	g, err := k.ShareGroup(ctx, group)
	if err != nil {
		return nil, err
	}
	topic := newestImage(k).Configs(config.Resource{Type: config.GroupResource, Name: group})["errors.deadletterqueue.topic.name"]
	if topic == "" {
		return nil, fmt.Errorf("fakebroker: group %s has no dead letter topic: set its errors.deadletterqueue.topic.name with GroupConfig", group)
	}
	var records []record.Record
	if newestImage(k).Topic(topic) != nil { // the first dead letter may create it
		// The broker writes letters without a transaction, and that of another producer must not hide them.
		records, err = k.topicRecords(ctx, topic, 0, storage.BoundHighWatermark)
	}
	var all []DeadLetter
	for _, r := range records {
		says := map[string]string{}
		for _, h := range r.Headers.AppendLike(nil, nil) {
			says[strings.TrimPrefix(h.Key, "__dlq.errors.")] = string(h.Value)
		}
		number := func(key string) int64 { n, _ := strconv.ParseInt(says[key], 10, 64); return n } // the broker wrote them
		if says["group"] == group {
			all = append(all, DeadLetter{TopicPartition{says["topic"], int32(number("partition"))},
				number("offset"), int(number("delivery.count")), says["message"], r.Key, r.Value})
		}
	}
	return all, errors.Join(append(g.LostLetters, err)...)
}
