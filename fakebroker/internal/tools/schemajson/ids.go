package schemajson

import (
	"context"
	"encoding/binary"
	"slices"
	"strconv"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/seam"
	"github.com/ottla-kafka/ottla/producer"
)

// BeginsWithID reports whether data begins with the magic byte of a schema registry and a likely id. Plain binary data
// can do so by chance.
func BeginsWithID(data []byte) bool {
	return len(data) >= 5 && data[0] == 0 && data[1] == 0 && binary.BigEndian.Uint32(data[1:]) > 0
}

// SeemsNamed reports whether this side of a record has what may be a schema id, in its data or in a header.
func (s Side) SeemsNamed(data []byte, headers producer.Headers) bool {
	return BeginsWithID(data) || (len(headers) > 0 && headers.Get(s.Header()) != nil)
}

// LacksSchemas reports whether nothing but its first bytes can suggest a schema for this side of a record: it has no
// header with an id, and the registry says that the topic has no subject for it. Such a key is plain, since numbers and
// UUIDs can begin like a schema id. Without a registry, that is not known.
func (s Side) LacksSchemas(ctx context.Context, c *seam.Client, topic string, headers producer.Headers) bool {
	return c != nil && headers.Get(s.Header()) == nil && c.LacksSubject(ctx, s.Subject(topic))
}

// HasNumberSize reports whether data is as long as Java's Long, or as a UUID.
func HasNumberSize(data []byte) bool { return len(data) == 8 || len(data) == 16 }

// NameIn returns the bytes that would name the schema of a key or a value: the magic byte, and an id or a GUID. header
// is nil unless the record has one for the side's schema.
func NameIn(data, header []byte) []byte {
	if header != nil {
		return header[:min(len(header), 17)]
	}
	return data[:min(len(data), 5)]
}

// IsOfSubject reports whether a key or a value names a schema of a subject. The subjects that a Translator adds beside
// that one count too, such as orders-value.v1.
func IsOfSubject(ctx context.Context, c *seam.Client, subject string, data, header []byte) (bool, error) {
	if header == nil && len(data) >= 5 {
		data = append(data[:5:5], 0) // only the id counts, and 0 is the first message of a Protobuf file
	}
	frame, err := c.Frame(ctx, subject, data, header)
	if IsNotFound(err) {
		return false, nil
	}
	if frame == nil {
		return false, err
	}
	belongs := func(v seam.Version) bool {
		name := v.Subject
		if strings.HasPrefix(name, ":.") { // a context
			_, name, _ = strings.Cut(name[1:], ":")
		}
		rest, ok := strings.CutPrefix(name, subject)
		isBeside := strings.HasPrefix(rest, ".") && TopicOf(rest) == ""
		return ok && (rest == "" || isBeside)
	}
	if belongs(frame.Version) {
		return true, nil
	}

	var uses []seam.Version // a schema has one id under all its subjects
	err = c.Get(ctx, &uses, "?deleted=true", "schemas", "ids", strconv.Itoa(frame.ID), "versions")
	if IsNotFound(err) {
		return false, nil
	}
	return slices.ContainsFunc(uses, belongs), err
}
