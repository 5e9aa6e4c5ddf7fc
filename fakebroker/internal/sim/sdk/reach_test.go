//go:build explore

package sdk

import (
	"bytes"
	"encoding/binary"
	"net"
	"runtime/debug"
	"sync"

	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// The SDK's API hides its tuned paths. This file finds out whether a run has reached them.

const (
	reachedSplit    = "tuned: a batch is split"
	reachedSequence = "tuned: a sequence error"
	reachedStreak   = "tuned: a streak"

	sampleEvery = 2500 // handler calls
)

func (w *world) countRunCall() {
	w.mu.Lock()
	w.runCalls++
	due := w.runCalls%sampleEvery == 0
	w.mu.Unlock()
	if due {
		w.sampleFastPath()
	}
}

// sampleFastPath looks at the stack of a handler of Run. If the SDK renames that function, requireReached fails.
func (w *world) sampleFastPath() {
	if bytes.Contains(debug.Stack(), []byte("consumer.(*worker).runStreak(")) {
		w.reach(reachedStreak)
	}
}

// produceFailed counts an error code in a Produce response.
func (w *world) produceFailed(code errcode.Code) {
	if *requests && code != errcode.None {
		w.log("a Produce response has %v", code)
	}
	switch code {
	case errcode.OutOfOrderSequenceNumber:
		w.reach(reachedSequence)
	case errcode.MessageTooLarge:
		w.locked(func() { w.tooLarge++ })
	}
}

// countSplits counts the refusals for size that no single record explains. world.mu is held.
func (w *world) countSplits() {
	splits := w.tooLarge
	for _, s := range w.sent {
		if s.invalid == "size" {
			splits--
		}
	}
	if splits > 0 {
		w.result.reached[reachedSplit] += splits
	}
}

// tapped is a connection that reports the error codes of its Produce responses.
type tapped struct {
	net.Conn
	report              func(errcode.Code)
	requests, responses frames

	mu       sync.Mutex
	versions map[uint32]int16 // of the Produce requests in flight, by correlation id
}

func tap(c net.Conn, report func(errcode.Code)) net.Conn {
	return &tapped{Conn: c, report: report, versions: map[uint32]int16{}}
}

// Write notes the requests first, because a response may arrive before the write returns.
func (c *tapped) Write(b []byte) (int, error) {
	const header = 8 // key, version and correlation id
	c.requests.add(b, header, func(head []byte) {
		if len(head) == header && wire.Key(binary.BigEndian.Uint16(head)) == wire.KeyProduce {
			c.mu.Lock()
			defer c.mu.Unlock()
			c.versions[binary.BigEndian.Uint32(head[4:])] = int16(binary.BigEndian.Uint16(head[2:]))
		}
	})
	return c.Conn.Write(b)
}

func (c *tapped) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.responses.add(b[:n], 4<<10, c.responded)
	return n, err
}

// responded ignores a response that is cut off: one that names many records has no code of interest.
func (c *tapped) responded(frame []byte) {
	if len(frame) < 4 {
		return
	}
	id := binary.BigEndian.Uint32(frame)
	c.mu.Lock()
	version, isProduce := c.versions[id]
	delete(c.versions, id)
	c.mu.Unlock()
	if !isProduce {
		return
	}
	var r wire.Reader
	var response message.ProduceResponse
	r.Reset(frame)
	_, err := wire.ReadResponseHeader(&r, wire.KeyProduce, version)
	if err == nil {
		err = response.ReadFrom(&r, version)
	}
	if err != nil {
		return
	}
	for _, topic := range response.Responses {
		for _, partition := range topic.PartitionResponses {
			c.report(errcode.Code(partition.ErrorCode))
		}
	}
}

// frames cuts a stream into frames that begin with their size.
type frames struct {
	size []byte // the part of the size that has been seen
	head []byte
	left int // bytes of the frame that are still to come
}

// add takes the next bytes of the stream. It calls whole with the first keep bytes of each frame that they complete.
func (f *frames) add(b []byte, keep int, whole func(head []byte)) {
	for len(b) > 0 {
		if len(f.size) < 4 {
			f.size, b = append(f.size, b[0]), b[1:]
			if len(f.size) < 4 {
				continue
			}
			f.left = int(binary.BigEndian.Uint32(f.size))
		}
		n := min(f.left, len(b))
		f.head = append(f.head, b[:min(n, keep-len(f.head))]...)
		f.left, b = f.left-n, b[n:]
		if f.left == 0 {
			whole(f.head)
			f.size, f.head = f.size[:0], f.head[:0]
		}
	}
}
