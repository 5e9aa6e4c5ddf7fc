package format

import (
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

// ParseDelayed sets the key, value and headers of r from the value of a row of Delay. An error leaves r as it is.
func ParseDelayed(r *consumer.Record, b []byte) error {
	var fields [][]byte
	for len(b) > 0 {
		size, n := binary.Varint(b)
		if n <= 0 || size < -1 || size > int64(len(b)-n) {
			return fmt.Errorf("field %d has a wrong length", len(fields))
		}
		b = b[n:]
		if size < 0 {
			fields = append(fields, nil)
		} else {
			fields, b = append(fields, b[:size:size]), b[size:]
		}
	}
	if len(fields) < 2 || len(fields)%2 != 0 {
		return errors.New("a field is missing")
	}
	r.Key, r.Value = fields[0], fields[1]
	for header := range slices.Chunk(fields[2:], 2) {
		r.Headers = append(r.Headers, producer.Header{Key: string(header[0]), Value: header[1]})
	}
	return nil
}
