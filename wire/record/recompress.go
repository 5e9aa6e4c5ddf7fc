package record

import (
	"math"

	"github.com/ottla-kafka/ottla/wire/compress"
)

// Recompress returns a new batch with the same records in the codec of c, and with offset deltas 0, 1, 2 ... The
// records must have passed CheckRecords; o is as for Outlines. The input is streamed, but the whole result is in
// memory. So check Found.Bytes before you convert a batch to no compression.
func Recompress(batch []byte, o ReadOptions, s Stamp, c *compress.Compressor) ([]byte, error) {
	w := walker{header: readHeader(batch)}
	w.stream = o.Decompressor.Stream(w.header.Codec(), batch[HeaderSize:], o.Limit)
	defer w.stream.Close()
	out := recompression{w: &w, to: c.Pack(make([]byte, HeaderSize, len(batch)))}
	for i := range w.header.Count {
		if !out.record(int64(i)) {
			out.to.Finish()
			return nil, w.failure(i)
		}
	}
	packed := out.to.Finish()
	out.next = int64(w.header.Count)
	out.count = w.header.Count
	out.putHeader(packed, s, c.Codec())
	return packed, nil
}

// recompression copies records from a stream to a Packer. The Builder has what the header needs.
type recompression struct {
	Builder
	w    *walker
	to   *compress.Packer
	head [2*5 + 10 + 1]byte // length, attributes, timestamp delta, offset delta
}

// record copies the next record and gives it an offset delta; see Iterator.Advance for the format.
func (r *recompression) record(delta int64) bool {
	var old Outline
	end, ok := r.w.head(&old)
	if !ok || r.w.read() > end {
		return false
	}

	time := old.Timestamp
	if delta == 0 {
		r.baseTime, r.maxTime = time, math.MinInt64
	}
	r.maxTime = max(r.maxTime, time)
	rest := end - r.w.read()
	i := putUvarint(r.head[:], 0, zigzag(int64(1+varintLen(time-r.baseTime)+varintLen(delta)+rest)))
	r.head[i] = 0
	i = putUvarint(r.head[:], i+1, zigzag(time-r.baseTime))
	i = putUvarint(r.head[:], i, zigzag(delta))
	_, _ = r.to.Write(r.head[:i])
	return r.copy(rest)
}

func (r *recompression) copy(n int) bool {
	for n > 0 {
		if r.w.pos == len(r.w.piece) && !r.w.fill() {
			return false
		}
		k := min(n, len(r.w.piece)-r.w.pos)
		_, _ = r.to.Write(r.w.piece[r.w.pos : r.w.pos+k])
		r.w.pos += k
		n -= k
	}
	return true
}
