package format

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
)

// The last byte of a value in the repartition topic of Regroup says what comes before it. Kafka Streams has the same.
const (
	OnlyOld   = 0 // the old value
	OnlyNew   = 1 // the new value
	NewAndOld = 2 // the length of the new value (varint), the new value, the old value
)

// SplitMove returns the old and the new value of a record that Regroup has written. One that it lacks is nil.
func SplitMove(b []byte) (old, next []byte, err error) {
	if len(b) > 0 {
		switch rest := b[:len(b)-1]; b[len(b)-1] {
		case OnlyOld:
			return rest, nil, nil
		case OnlyNew:
			return nil, rest, nil
		case NewAndOld:
			if size, n := binary.Varint(rest); n > 0 && size >= 0 && size <= int64(len(rest)-n) {
				return rest[n+int(size):], rest[n : n+int(size)], nil
			}
		}
	}
	return nil, nil, errors.New("it is no change of a row, as Regroup writes it")
}

// AppendField adds a field to a row of Delay, with its length before it. nil is null.
func AppendField(dst, field []byte) []byte {
	if field == nil {
		return binary.AppendVarint(dst, -1)
	}
	return append(binary.AppendVarint(dst, int64(len(field))), field...)
}

// AppendHeaders adds the key and the value of each header, as fields.
func AppendHeaders(dst []byte, headers producer.Headers) []byte {
	for _, h := range headers {
		dst = AppendField(AppendField(dst, append([]byte{}, h.Key...)), h.Value)
	}
	return dst
}

// ParseHeaders reads what AppendHeaders has written.
func ParseHeaders(b []byte) (producer.Headers, error) {
	fields, err := parsePairs(b)
	return headersOf(fields), err
}

// ParseDelayed sets the key, value and headers of r from the value of a row of Delay. An error leaves r as it is.
func ParseDelayed(r *consumer.Record, b []byte) error {
	fields, err := parsePairs(b)
	if len(fields) == 0 {
		return cmp.Or(err, errMissingField)
	}
	r.Key, r.Value = fields[0], fields[1]
	r.Headers = append(r.Headers, headersOf(fields[2:])...)
	return nil
}

var errMissingField = errors.New("a field is missing")

// parsePairs reads an even number of fields.
func parsePairs(b []byte) (fields [][]byte, err error) {
	for len(b) > 0 {
		size, n := binary.Varint(b)
		if n <= 0 || size < -1 || size > int64(len(b)-n) {
			return nil, fmt.Errorf("field %d has a wrong length", len(fields))
		}
		b = b[n:]
		if size < 0 {
			fields = append(fields, nil)
		} else {
			fields, b = append(fields, b[:size:size]), b[size:]
		}
	}
	if len(fields)%2 != 0 {
		return nil, errMissingField
	}
	return fields, nil
}

func headersOf(fields [][]byte) (headers producer.Headers) {
	for header := range slices.Chunk(fields, 2) {
		headers = append(headers, producer.Header{Key: string(header[0]), Value: header[1]})
	}
	return headers
}
