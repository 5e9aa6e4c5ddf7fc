package topics

import (
	"fmt"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// unreadable is the error of a topic. It matches the code of the metadata.
type unreadable struct {
	topic string
	code  errcode.Code
}

// Problem returns the error of a topic that cannot be read.
func Problem(topic string, code errcode.Code) error { return unreadable{topic, code} }

func (e unreadable) Unwrap() error { return e.code }

func (e unreadable) Error() string {
	if e.code == errcode.UnknownTopicOrPartition {
		return "topic " + e.topic + " does not exist"
	}
	return fmt.Sprintf("topic %s cannot be read: %v", e.topic, e.code)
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
