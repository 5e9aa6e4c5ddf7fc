package floor

import (
	"bytes"
	"errors"

	"github.com/ottla-kafka/ottla/fakebroker/interop/bench/internal/work"
	"github.com/ottla-kafka/ottla/wire/compress"
)

// Codec compresses the batches of a job with Ottla's codec, or decompresses them for a job that consumes.
func Codec(j work.Job, m *work.Meter) error {
	all, c, err := batches(j, 4)
	if err != nil {
		return err
	}
	d, out := compress.NewDecompressor(), make([]byte, 0, 2*batchSize)
	var b batch
	m.Start()
	records := 0
	for i := 0; records < j.Records && err == nil; i++ {
		b = all[i%len(all)]
		if j.Kind == work.Consume {
			out, err = d.Append(out[:0], c.Codec(), b.packed, 0)
		} else {
			out = c.Append(out[:0], b.plain)
		}
		records += b.records
	}
	m.Stop(records)
	if j.Kind != work.Consume {
		out, err = d.Append(nil, c.Codec(), out, 0)
	}
	if err == nil && !bytes.Equal(out, b.plain) {
		err = errors.New("the last batch differs after compression and decompression")
	}
	return err
}
