package schemajson

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"math"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/seam"
	"github.com/ottla-kafka/ottla/producer"
)

// Side is the key or the value of a record.
type Side string

// The two sides.
const (
	Key   Side = "key"
	Value Side = "value"
)

// Subject returns the usual subject for this side of a topic's records, such as orders-value.
func (s Side) Subject(topic string) string { return topic + "-" + string(s) }

// Header returns the name of the header that may hold the side's schema id.
func (s Side) Header() string { return "__" + string(s) + "_schema_id" }

// Read decodes a key or a value, and returns the frame of its schema. The schema id is at the start of data or in one
// of the headers. The frame is nil after an error, and if data is nil or names no schema.
func Read(ctx context.Context, c *seam.Client, topic string, side Side, data []byte, headers producer.Headers) (
	r seam.Reading, _ *seam.Frame, _ error) {
	if data == nil {
		return r, nil, nil
	}
	frame, err := c.Frame(ctx, side.Subject(topic), data, headers.Get(side.Header()))
	if frame == nil {
		return r, nil, err
	}
	r, err = frame.Read(data)
	if err != nil {
		return r, nil, err
	}
	return r, frame, nil
}

// Named returns the frame of the schema that a key or a value names, whatever follows the id. It returns nil if there is
// no such schema.
func Named(ctx context.Context, c *seam.Client, topic string, side Side, data []byte, headers producer.Headers) *seam.Frame {
	header := headers.Get(side.Header())
	frame, _ := c.Frame(ctx, side.Subject(topic), data, header)
	if frame == nil && header == nil && len(data) >= 5 { // the indexes of Protobuf may be damaged
		frame, _ = c.Frame(ctx, side.Subject(topic), append(data[:5:5], 0), nil)
	}
	return frame
}

// TopicOf returns the topic that a subject is named after, or "".
func TopicOf(subject string) string {
	for _, side := range []Side{Key, Value} {
		if topic, ok := strings.CutSuffix(subject, side.Subject("")); ok {
			return topic
		}
	}
	return ""
}

// OfOtherTopic reports whether a subject is named after another topic than this one.
func OfOtherTopic(subject, topic string) bool {
	named := TopicOf(subject)
	return named != "" && named != topic && !strings.HasSuffix(named, ":"+topic) // the colon ends a context
}

// Choice names the schema for new records.
type Choice struct {
	Subject string
	Version string // a number or "latest"; empty means the latest
	ID      int    // takes the place of Version, if it is not 0
	Message string // for Protobuf: a message's name, with or without its package; empty means the file's first
}

// Frame returns the frame that encodes records with the chosen schema.
func Frame(ctx context.Context, c *seam.Client, choice Choice) (*seam.Frame, error) {
	id := choice.ID
	if id == 0 {
		v, err := c.Version(ctx, choice.Subject, cmp.Or(choice.Version, "latest"))
		if err != nil {
			return nil, err
		}
		id = v.ID
	}
	if id <= 0 || id > math.MaxInt32 {
		return nil, fmt.Errorf("%d is not a schema id: ids are from 1 to %d", id, math.MaxInt32)
	}
	prefix := binary.BigEndian.AppendUint32([]byte{0}, uint32(id))
	frame, err := c.Frame(ctx, choice.Subject, append(prefix, 0), nil) // 0 is the first message of a Protobuf file
	if err != nil || choice.Message == "" {
		return frame, err
	}
	if frame.Kind() != "PROTOBUF" {
		return nil, fmt.Errorf("only Protobuf has messages to choose from, and the schema is %v", frame)
	}
	return frame.As(choice.Message)
}
