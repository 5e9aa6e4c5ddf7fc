package channel

import (
	"encoding/binary"
	"fmt"
	"io"
	"sync"

	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/message"
)

type (
	request  = message.Request
	response = message.Response
)

// readStep is the most that is allocated on the size prefix alone. Beyond it the buffer grows as bytes arrive.
const readStep = 1 << 20

// smallFrame is the size up to which a frame gets memory of its own.
const smallFrame = 1 << 10

// buffers holds the memory of frames that are no longer used. A follower would otherwise spend a fifth of its CPU time
// on clearing and collecting it. A nil *buffers holds nothing.
type buffers struct{ unused sync.Pool } // of *[]byte

// take returns an empty buffer for a frame of the given size. It may have to grow.
func (b *buffers) take(size int) []byte {
	if b != nil && size > smallFrame { // so an idle follower lets go of its buffers
		if unused, ok := b.unused.Get().(*[]byte); ok {
			return (*unused)[:0]
		}
	}
	return nil
}

// put gives a frame's memory back. The caller must not use it afterwards.
func (b *buffers) put(frame []byte) {
	if b != nil && len(frame) > smallFrame {
		b.unused.Put(new(frame))
	}
}

// readFrame reads one frame and returns it without its size prefix.
func readFrame(r io.Reader, most int, memory *buffers) ([]byte, error) {
	var word [4]byte
	if _, err := io.ReadFull(r, word[:]); err != nil {
		return nil, err
	}
	size := int(int32(binary.BigEndian.Uint32(word[:])))
	if size < 0 || size > most {
		return nil, fmt.Errorf("frame of %d bytes: at most %d are read", size, most)
	}
	frame := memory.take(size)
	for len(frame) < size {
		n := len(frame)
		step := min(size-n, max(n, readStep))
		if cap(frame) < n+step {
			frame = append(make([]byte, 0, max(n+step, 2*min(cap(frame), step))), frame...)
		}
		frame = frame[:n+step]
		if _, err := io.ReadFull(r, frame[n:]); err != nil {
			return nil, err
		}
	}
	return frame, nil
}

// decode decodes the response to req. The result may alias frame.
func decode(frame []byte, req request, version int16, correlationID int32) (response, error) {
	rd := wire.NewReader(frame)
	id, err := wire.ReadResponseHeader(rd, req.Key(), version)
	if err != nil {
		return nil, err
	}
	if id != correlationID {
		return nil, fmt.Errorf("correlation id %d, expected %d", id, correlationID)
	}
	resp := req.NewResponse()
	if err := resp.ReadFrom(rd, version); err != nil {
		return nil, err
	}
	return resp, nil
}
