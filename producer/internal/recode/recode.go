// Package recode reads a producer's own batches back, and encodes some of their records again.
package recode

import (
	"github.com/ottla-kafka/ottla/wire/compress"
	"github.com/ottla-kafka/ottla/wire/record"
)

// Coder has the codec of one producer.
type Coder struct {
	compressor   *compress.Compressor
	decompressor *compress.Decompressor
}

// New returns a Coder whose batches are compressed with c.
func New(c *compress.Compressor) *Coder {
	return &Coder{compressor: c, decompressor: compress.NewDecompressor()}
}

// Encode returns the bytes of a batch without a producer id.
func (c *Coder) Encode(records *record.Builder) []byte {
	return records.SealCompressed(nil, record.NoProducer(), c.compressor)
}

// Filter returns the records of a batch for whose index keep returns true.
func (c *Coder) Filter(batch []byte, keep func(i int) bool) *record.Builder {
	it, err := record.Open(batch, record.ReadOptions{Decompressor: c.decompressor, Limit: 1 << 30})
	if err != nil {
		panic("producer: a batch of ours cannot be read back: " + err.Error())
	}

	out := new(record.Builder)
	out.Reset(make([]byte, 0, len(batch)))
	var headers []record.Header
	for i := 0; ; i++ {
		r, ok := it.Next()
		if !ok {
			return out
		}
		if keep(i) {
			headers = r.Headers.AppendTo(headers[:0])
			out.Append(r.Timestamp, r.Key, r.Value, headers)
		}
	}
}
