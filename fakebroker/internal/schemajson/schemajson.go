package schemajson

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"math"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/descriptorpb"

	"github.com/ottla-kafka/ottla/fakebroker/registry/seam"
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

// Decode returns a key or a value as JSON, with the frame of its schema. The schema id is at the start of data or in
// one of the headers. All results are nil if data is nil or names no schema.
func Decode(ctx context.Context, c *seam.Client, topic string, side Side, data []byte, headers producer.Headers) (
	[]byte, *seam.Frame, error) {
	if data == nil {
		return nil, nil, nil
	}
	frame, err := c.Frame(ctx, side.Subject(topic), data, headers.Get("__"+string(side)+"_schema_id"))
	if frame == nil {
		return nil, nil, err
	}
	text, err := frame.Decode(data)
	if err != nil {
		return nil, nil, err
	}
	return text, frame, nil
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
	path, err := messageIndexes(ctx, c, frame, choice.Message)
	if err != nil {
		return nil, err
	}
	if slices.Equal(path, []int64{0}) {
		return frame, nil
	}
	prefix = binary.AppendVarint(prefix, int64(len(path)))
	for _, i := range path {
		prefix = binary.AppendVarint(prefix, i)
	}
	return c.Frame(ctx, choice.Subject, prefix, nil)
}

// messageIndexes returns the position of a message in its file: one index for each level of nesting.
func messageIndexes(ctx context.Context, c *seam.Client, frame *seam.Frame, name string) ([]int64, error) {
	var v seam.Version
	query := "?format=serialized&subject=" + url.QueryEscape(frame.Subject)
	if err := c.Get(ctx, &v, query, "schemas", "ids", strconv.Itoa(frame.ID)); err != nil {
		return nil, err
	}
	var file descriptorpb.FileDescriptorProto
	b, err := base64.StdEncoding.DecodeString(v.Schema)
	if err != nil || proto.Unmarshal(b, &file) != nil {
		return nil, fmt.Errorf("cannot look up the message %q: the registry does not support format=serialized", name)
	}
	var path []int64
	messages := file.MessageType
	for part := range strings.SplitSeq(strings.TrimPrefix(strings.TrimPrefix(name, "."), file.GetPackage()+"."), ".") {
		var names []string
		for _, m := range messages {
			names = append(names, m.GetName())
		}
		i := slices.Index(names, part)
		if i < 0 {
			return nil, fmt.Errorf("the schema (%v) has no message %q: in place of %q it has [%s]",
				frame, name, part, strings.Join(names, ", "))
		}
		path, messages = append(path, int64(i)), messages[i].NestedType
	}
	return path, nil
}
