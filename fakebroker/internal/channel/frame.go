package channel

import (
	"encoding/binary"
	"fmt"
	"io"

	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/message"
)

type (
	request  = message.Request
	response = message.Response
)

// readStep is the most that is allocated on the size prefix alone. Beyond it the buffer grows as bytes arrive.
const readStep = 1 << 20

// readFrame reads one frame and returns it without its size prefix.
func readFrame(r io.Reader, most int) ([]byte, error) {
	var word [4]byte
	if _, err := io.ReadFull(r, word[:]); err != nil {
		return nil, err
	}
	size := int(int32(binary.BigEndian.Uint32(word[:])))
	if size < 0 || size > most {
		return nil, fmt.Errorf("frame of %d bytes: at most %d are read", size, most)
	}
	frame := make([]byte, 0, min(size, readStep))
	for len(frame) < size {
		n := len(frame)
		step := min(size-n, max(n, readStep))
		frame = append(frame, make([]byte, step)...)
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
