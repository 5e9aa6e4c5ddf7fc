package network

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync/atomic"
)

const (
	readAhead  = 16 << 10 // limit for reading into the next frame, so that little is ever moved
	growStep   = 64 << 10 // a buffer grows by the larger of this and its own size
	keepBuffer = 16 << 10 // a connection may always hold this much
	shrinkTime = 16       // a buffer is freed after this many frames in a row fit a quarter of it
)

// A frameReader splits the byte stream of one connection into frames:
//
//	+------+------+------+------+----------------------+
//	| size of what follows      | header, body ...     |   size is a signed big-endian int32
//	+------+------+------+------+----------------------+
//
// Its buffer holds the current frame and at most readAhead bytes of the next. The buffer grows only after bytes have
// arrived, never by the size prefix. A peer that announces a false size costs at most twice what it sent.
type frameReader struct {
	from       io.Reader
	memory     *memory
	claim      claim
	max        int32
	limit      string // name of the config that sets max, for errors
	buf        []byte
	start, end int // unread bytes are buf[start:end]
	frame      int // length of the frame returned last, with its size prefix
	small      int // frames in a row that needed little of buf
	stop       <-chan struct{}
	busy       atomic.Bool // from the first byte of a frame until next finds no further one; see Conn.Busy
}

// badSize returns the error for an invalid frame size, which head begins with. The connection must be closed.
func (f *frameReader) badSize(size int32, head []byte) error {
	text := fmt.Sprintf("frame of %d bytes announced, the limit is %d (%s)", size, f.max, f.limit)
	if protocol := hint(head[:4]); protocol != "" {
		text += ": " + protocol
	}
	if bytes.HasPrefix(head, []byte("GET / HTTP/1.0\r\n\r\n")) {
		return ProbeError{errors.New(text)}
	}
	return errors.New(text)
}

// A ProbeError ends a connection with which Ottla's client has checked whether a silent broker is a web server.
type ProbeError struct{ error }

// next returns the next frame without its size prefix. The frame is valid until the next call. io.EOF means that the
// stream ended between frames.
func (f *frameReader) next() ([]byte, error) {
	f.drop()
	f.busy.Store(f.end > f.start)
	for f.end-f.start < 4 {
		if err := f.fill(readAhead); err != nil {
			if err == io.EOF && f.end > f.start {
				return nil, io.ErrUnexpectedEOF
			}
			return nil, err
		}
	}
	head := f.buf[f.start:]
	size := int32(binary.BigEndian.Uint32(head))
	if size < 0 || size > f.max {
		return nil, f.badSize(size, head)
	}
	need := 4 + int(size)
	for f.end-f.start < need {
		if err := f.fill(need); err != nil {
			if err == io.EOF {
				err = io.ErrUnexpectedEOF
			}
			return nil, err
		}
	}
	if f.claim.place != nil {
		f.memory.markComplete(&f.claim)
	}
	f.frame = need
	return f.buf[f.start+4 : f.start+need : f.start+need], nil
}

// fill reads once, up to want bytes counted from f.start.
func (f *frameReader) fill(want int) error {
	if err := f.makeSpace(want); err != nil {
		return err
	}
	n, err := f.from.Read(f.buf[f.end:min(cap(f.buf), f.start+want):cap(f.buf)])
	f.end += n
	if n > 0 {
		f.claim.reads.Add(1)
		f.busy.Store(true)
		return nil
	}
	if err == nil {
		err = io.ErrNoProgress
	}
	return err
}

// makeSpace makes space for at least one more byte. It moves unread bytes to the start of the buffer, or grows the
// buffer towards want.
func (f *frameReader) makeSpace(want int) error {
	if cap(f.buf) == 0 {
		f.buf = make([]byte, 4<<10)
	}
	if (f.start > 0 && f.start+min(want, readAhead) > cap(f.buf)) || f.end == f.start {
		f.end = copy(f.buf, f.buf[f.start:f.end])
		f.start = 0
	}
	if f.end < cap(f.buf) {
		return nil
	}
	if f.start > 0 {
		f.end = copy(f.buf, f.buf[f.start:f.end])
		f.start = 0
		return nil
	}
	size := bufferSize(min(want, max(2*cap(f.buf)-requestOverhead, growStep)))
	if err := f.memory.grow(&f.claim, charged(size)-charged(cap(f.buf)), f.stop); err != nil {
		return err
	}
	grown := takeBuffer(size, want)
	copy(grown, f.buf[:f.end])
	putBuffer(f.buf)
	f.buf = grown
	return nil
}

// drop discards the previous frame. It also frees a large buffer if frames have become small or other connections need
// the memory.
func (f *frameReader) drop() {
	f.start += f.frame
	if f.start == f.end {
		f.start, f.end = 0, 0
	}
	if f.frame > cap(f.buf)/4 {
		f.small = 0
	} else {
		f.small++
	}
	if had := charged(cap(f.buf)); had > 0 && f.frame > 0 && f.memory.done(&f.claim, had, f.small >= shrinkTime) {
		kept := make([]byte, max(4<<10, f.end-f.start)) // at most readAhead
		f.end = copy(kept, f.buf[f.start:f.end])
		f.start = 0
		putBuffer(f.buf)
		f.buf, f.small = kept, 0
	}
	f.frame = 0
}

// close returns the buffer's memory to the shared budget.
func (f *frameReader) close() {
	f.memory.done(&f.claim, charged(cap(f.buf)), true)
	f.memory = nil
}

// charged is the part of a buffer that counts against queued.max.request.bytes.
func charged(size int) int64 { return int64(max(0, size-keepBuffer)) }

// hint recognises other protocols by the four bytes that were read as a frame size.
func hint(b []byte) string {
	switch {
	case b[0] == 0x16 && b[1] == 3:
		return "that is a TLS handshake, and this listener is not TLS"
	case b[0] == 0x15 && b[1] == 3:
		return "that is a TLS alert, and this listener is not TLS"
	case slices.Contains([]string{"GET ", "POST", "HEAD", "PUT ", "OPTI"}, string(b)):
		return "that is an HTTP request, and this is a Kafka port"
	case string(b) == "SSH-":
		return "that is SSH, and this is a Kafka port"
	}
	return ""
}

var errClosing = errors.New("broker is closing")
