package compress

import "github.com/klauspost/compress/zstd"

const (
	// zstdNear and zstdFar are the encoder's windows for levels up to 5 and for higher ones. The library's blocks are
	// no longer than the window, and shorter blocks adapt better to their contents. On log lines, 64 KiB took 3 % less
	// CPU than 1 MiB and compressed 0 to 2 % better. It loses only if a batch repeats itself further back.
	zstdNear = 64 << 10
	zstdFar  = 2 << 20
	// zstdWhole is the window of DefaultLevel, which covers a whole batch. At level 1 the blocks stay at 64 KiB, and
	// the larger window costs no CPU.
	zstdWhole = 1 << 20
	// zstdSmall is the size below which DefaultLevel is level 3. Level 1 finds few matches in so little text, and the
	// result is over 5 % larger at 16 KiB, and 16 % at 1 KiB.
	zstdSmall = 32 << 10
	// zstdDecodeWindow is the largest window that a frame may ask for: what zstd-jni allows, and what it writes at level
	// 20 and above. It costs nothing here, since a batch is decoded in one piece and serves as its own window.
	zstdDecodeWindow = 128 << 20
	// zstdSlack is spare capacity after the result, which lets the decoder use fast copies that may overshoot.
	zstdSlack = 64
)

type zstdEncoder struct {
	e     *zstd.Encoder
	small *zstd.Encoder // for batches below zstdSmall; the same as e if a level is set

	writerPacking // with e, for a Packer
}

// newZstdEncoder maps a level to one of the library's four. An encoder allocates its tables when it is first used.
func newZstdEncoder(level int) encoder {
	switch level {
	case DefaultLevel:
		e := newZstdWriter(1, zstdWhole)
		return &zstdEncoder{e: e, small: newZstdWriter(3, zstdNear), writerPacking: writerPacking{w: e}}
	case 0:
		level = 3 // as in libzstd, and so in Kafka
	}
	window := zstdNear
	if level > 5 {
		window = zstdFar
	}
	e := newZstdWriter(level, window)
	return &zstdEncoder{e: e, small: e, writerPacking: writerPacking{w: e}}
}

func newZstdWriter(level, window int) *zstd.Encoder {
	e, err := zstd.NewWriter(nil,
		zstd.WithEncoderLevel(zstd.EncoderLevelFromZstd(level)),
		zstd.WithEncoderConcurrency(1), // no goroutines
		zstd.WithEncoderCRC(false),     // the batch has its CRC-32C; zstd-jni writes none either
		zstd.WithZeroFrames(true),
		zstd.WithWindowSize(window),
	)
	if err != nil {
		panic(err) // options are constants
	}
	return e
}

func (z *zstdEncoder) append(dst, src []byte) []byte {
	if len(src) < zstdSmall {
		return z.small.EncodeAll(src, dst)
	}
	return z.e.EncodeAll(src, dst)
}

func newZstdDecoder() *zstd.Decoder {
	d, err := zstd.NewReader(nil,
		zstd.WithDecoderConcurrency(1), // no goroutines
		zstd.WithDecoderLowmem(true),
		zstd.WithDecoderMaxWindow(zstdDecodeWindow),
		zstd.WithDecoderMaxMemory(1<<31), // only caps the window; the next option limits the output
		zstd.WithDecodeAllCapLimit(true), // never beyond the capacity that it is given
	)
	if err != nil {
		panic(err) // options are constants
	}
	return d
}

// appendZstd first computes an upper bound of the result's size from the block headers. If the frame states its size,
// it decodes directly into dst. Otherwise it uses scratch memory, unless dst is large enough.
func (d *Decompressor) appendZstd(dst, src []byte, b bound) ([]byte, error) {
	x, err := zstdMeasure(src)
	if err != nil {
		return dst, err
	}
	need := min(x.most, b.maxBytes)
	if x.content >= 0 {
		if x.content > b.maxBytes {
			return dst, b.exceeded()
		}
		need = x.content
	}
	z, ok := d.zstd.Get().(*zstd.Decoder)
	if !ok {
		z = newZstdDecoder()
	}
	defer d.zstd.Put(z)

	if x.content >= 0 || cap(dst)-len(dst) >= need+zstdSlack {
		out := reserveFresh(dst, need+zstdSlack)
		got, err := z.DecodeAll(src, out[len(dst):len(dst):len(dst)+need+zstdSlack])
		if err != nil || len(got) > b.maxBytes {
			return dst, zstdError(err, x, b)
		}
		return out[:len(dst)+len(got)], nil
	}
	scratch := d.Borrow()
	defer d.Return(scratch)
	scratch.B = reserve(scratch.B, need+zstdSlack)
	got, err := z.DecodeAll(src, scratch.B[:0:need+zstdSlack])
	if err != nil || len(got) > b.maxBytes {
		return dst, zstdError(err, x, b)
	}
	return append(dst, got...), nil
}

// zstdError tells a batch that is too large from one that is damaged. The decoder has no distinct error for a full
// buffer. So a failure counts as too large if the blocks could hold more than the limit.
func zstdError(err error, x zstdExtent, b bound) error {
	if err == nil || (x.content < 0 && x.most > b.maxBytes) {
		return b.exceeded()
	}
	return corruptf(Zstd, "%v", err)
}
