package serde

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/client/serde/internal/format"
	"github.com/ottla-kafka/ottla/producer"
)

// schemaName is what a record says about its schema. The topic matters because each context of a registry has its own ids.
type schemaName struct {
	topic string
	bytes string // the magic byte, and the id or GUID
}

// is compares an id without a call of memequal, which shows in the time for a small record.
func (n *schemaName) is(topic string, name []byte) bool {
	if b := n.bytes; len(name) == 1+idSize && len(b) == 1+idSize {
		return b[4] == name[4] && b[3] == name[3] && b[2] == name[2] && b[1] == name[1] && n.topic == topic
	}
	return n.bytes == string(name) && n.topic == topic
}

// reader decodes the records that name one schema.
type reader struct {
	schemaName
	id       string           // for errors
	path     string           // of the schema in the registry
	messages []format.Message // not empty
	worked   atomic.Bool      // RecordName or Decode has succeeded with it
}

// note sets a flag. It seldom writes, so goroutines do not contend.
func note(flag *atomic.Bool) {
	if !flag.Load() {
		flag.Store(true)
	}
}

// Decode is a consumer.Decoder, for consumer.NewTyped. It finds the schema's id in the header or in front of the data.
// Null (a tombstone) is the zero T.
//
// The first record with a new id waits for the registry, within the limits of Timeout and Retries. If the record is not at
// fault, for example because the registry is down or refuses the credentials, the error says so:
//
//	var e interface{ Unavailable() bool }
//	if errors.As(err, &e) && e.Unavailable() { ... } // try this record again later
//
// An id that is unknown, or whose schema cannot be used, counts as such an outage at first. See GiveUpAfter for its
// end. A record of a type that does not fit T, or the program's schema, is Unavailable too, but a consumer holds back
// only its partition. It is at fault only if it is foreign: it has another name, and the topic also has the program's
// type. The registry's subjects or the topic's other records show that; see client/docs/schemas-operating.md.
func (s *Serde[T]) Decode(topic string, headers producer.Headers, data []byte) (v T, err error) {
	if data == nil {
		return v, nil
	}
	r, m, payload, err := s.untyped.open(topic, headers, data)
	if err != nil {
		return v, err
	}

	if m.Decode != nil {
		p := new(T)
		err = m.Decode(payload, p)
		v = *p
	} else {
		var made any
		made, err = m.Make(payload)
		v, _ = made.(T)
	}
	if err != nil {
		var zero T
		return zero, s.untyped.judgeValue(r, m, err)
	}
	note(&r.worked)
	note(&m.Decoded)
	return v, nil
}

// RecordName returns the full name of the Avro record or the Protobuf message with which data was written, or the title
// of its JSON Schema. Use it to choose a Serde when a topic has several types. It is empty for null. Errors are as with
// Decode.
func (s *Serde[T]) RecordName(topic string, headers producer.Headers, data []byte) (string, error) {
	if data == nil {
		return "", nil
	}
	r, m, _, err := s.untyped.open(topic, headers, data)
	if err != nil {
		return "", err
	}
	note(&r.worked)
	note(&s.untyped.dispatches)
	return m.Name, nil
}

// open returns the schema and the message that a record names, and its payload.
func (s *untyped) open(topic string, headers producer.Headers, data []byte) (r *reader, m *format.Message, payload []byte, err error) {
	header, name := headers.Get(s.header), data
	if header != nil {
		name = header
	}
	n := nameSize(name)
	if n == 0 && header != nil {
		return nil, nil, nil, fmt.Errorf("the header %s has %d bytes that are no schema id and no GUID", s.header, len(header))
	} else if n == 0 {
		return nil, nil, nil, whyNoSchemaID(data)
	}
	slot := &s.recent[(uint(name[n-1])+7*uint(len(topic)))%uint(len(s.recent))]
	r = slot.Load()
	if r == nil || !r.is(topic, name[:n]) {
		r, err = s.reader(schemaName{topic, string(name[:n])})
		if err != nil {
			return nil, nil, nil, err
		}
		slot.Store(r)
	}
	m = &r.messages[0]
	if m.Choose != nil {
		var size int
		m, size, err = m.Choose(name[n:])
		headerHasMore := size == 0 && len(header) > n
		if err == nil && headerHasMore {
			err = errors.New("the indexes in the header name no message of the schema")
		}
		if err != nil {
			return nil, nil, nil, fmt.Errorf("schema %s: %w", r.id, err)
		}
		n += size
	}
	if header == nil {
		data = data[n:]
	}
	if m.Branch != nil {
		i, err := m.Branch(data)
		if err != nil {
			return nil, nil, nil, fmt.Errorf("schema %s: %w", r.id, err)
		}
		m = &r.messages[1+i]
	}
	return r, m, data, nil
}

func (s *untyped) reader(name schemaName) (*reader, error) {
	ctx := context.Background() // a Decoder has none
	return s.readers.Get(ctx, name, func() (r *reader, never time.Time, err error) {
		subject := s.strategy(name.topic, s.format.Name, s.key)
		codec, err := s.codec(ctx, subject)
		if err != nil {
			return nil, never, err
		}
		kind, id := locate([]byte(name.bytes))
		r = &reader{schemaName: name, id: id}
		r.path = "/schemas/" + kind + "/" + id
		if subject != "" {
			r.path += "?subject=" + url.QueryEscape(subject)
		}
		r.messages, err = s.fetchMessages(ctx, codec, r.path, subject)
		if err != nil {
			keep, err := s.judge(ctx, name, err)
			return nil, time.Now().Add(keep), fmt.Errorf("schema %s: %w", id, err)
		}
		s.blame.clear(name)
		return r, never, nil
	})
}

// fetchMessages returns an error if the schema cannot be fetched, or cannot be used at all.
func (s *untyped) fetchMessages(ctx context.Context, codec format.Codec, path, subject string) ([]format.Message, error) {
	source, err := s.fetchSource(ctx, path, subject)
	if err != nil {
		return nil, err
	}
	return codec.Reader(source)
}

// fetchSource fetches a schema for reading, with the imports that this needs.
func (s *untyped) fetchSource(ctx context.Context, path, subject string) (none format.Source, _ error) {
	schema, err := s.registry.stored(ctx, "GET", path, nil)
	if err != nil {
		return none, err
	}
	if err := s.checkType(schema.Type); err != nil {
		return none, err
	}
	if err := s.checkRules(schema, rule.bindsReaders); err != nil {
		return none, fmt.Errorf("it %w", err)
	}
	if schema.Subject == "" {
		schema.Subject = subject // for its context
	}
	if schema.Type == Protobuf {
		schema.References = nil // the program's messages decode the data; only the names in the file are needed
	}
	return s.source(ctx, schema.Schema)
}
