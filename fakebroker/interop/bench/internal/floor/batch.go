// Package floor measures the least CPU time that a client in Go needs for a job: the skeleton of a client, and the
// codec alone. Both leave out keys, so their sum is a lower limit for jobs with keys, too.
package floor

import (
	"encoding/binary"
	"math/bits"

	"github.com/ottla-kafka/ottla/fakebroker/interop/bench/internal/work"
	"github.com/ottla-kafka/ottla/wire/compress"
)

// batchSize is the size from which a batch is full.
const batchSize = 500_000

// Fits reports whether a job has a floor.
func Fits(j work.Job) bool {
	plain := j.CA == "" && !j.Handler && j.Rate == 0
	return (j.Kind == work.Produce || j.Kind == work.Consume) && plain
}

// batch is a full batch of a job, without its header.
type batch struct {
	records       int
	plain, packed []byte
}

// batches returns the first n batches of a job, and the compressor that has packed them.
func batches(j work.Job, n int) ([]batch, *compress.Compressor, error) {
	codec, err := compress.Parse(j.Codec)
	if err != nil {
		return nil, nil, err
	}
	c, err := compress.NewCompressor(codec, compress.DefaultLevel)
	if err != nil {
		return nil, nil, err
	}
	values := work.NewValues(j)
	all := make([]batch, n)
	next := 0
	for i := range all {
		b := &all[i]
		for ; len(b.plain) < batchSize && b.records < j.Records; b.records++ {
			b.plain = appendRecord(b.plain, b.records, values.At(next%j.Records))
			next++
		}
		b.packed = c.Append(nil, b.plain)
	}
	return all, c, nil
}

// appendRecord appends a record in Kafka's format, without a key or headers.
func appendRecord(b []byte, offset int, value []byte) []byte {
	varintLen := func(n int) int { return (bits.Len(uint(n)<<1|1) + 6) / 7 }
	b = binary.AppendVarint(b, int64(4+varintLen(offset)+varintLen(len(value))+len(value)))
	b = append(b, 0, 0) // attributes and timestamp
	b = binary.AppendVarint(b, int64(offset))
	b = append(b, 1) // the length of no key, -1
	b = binary.AppendVarint(b, int64(len(value)))
	return append(append(b, value...), 0)
}

// eachRecord calls handle for the records that appendRecord has written.
func eachRecord(b []byte, handle work.Handler) {
	for len(b) > 0 {
		length, n := binary.Varint(b)
		record := b[n+2 : n+int(length)]
		b = b[n+int(length):]
		offset, n := binary.Varint(record)
		record = record[n+1:]
		size, n := binary.Varint(record)
		handle(0, offset, nil, record[n:n+int(size)])
	}
}
