package network

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"os"
	"slices"
	"syscall"
	"time"
)

// A FileRegion is N stored bytes of an open file, from Pos.
type FileRegion struct {
	File io.ReaderAt
	Pos  int64
	N    int
	// Descriptor optionally gives access to the file's descriptor. It enables sendfile on plain TCP connections.
	Descriptor syscall.Conn
}

// A Releaser is a Response that holds a resource, such as an open file. Release runs once, after the write has
// succeeded or failed. It runs on the connection's goroutine or, if the connection has ended, possibly on the one that
// completes the exchange.
type Releaser interface{ Release() }

// keepOutput is the largest encoding buffer that a connection keeps between responses.
const keepOutput = 64 << 10

// writeStep is how much is written under one write deadline. A slow reader therefore succeeds, and a stalled one times
// out.
const writeStep = 1 << 20

// A sender writes responses to one connection. Only the connection's goroutine uses it.
type sender struct {
	conn    net.Conn
	tcp     *net.TCPConn // set while responses go straight to a plain TCP socket
	memory  *MemoryConn  // set when conn is in memory
	linked  *linkedConn  // set when network faults apply to tcp
	timeout time.Duration
	writeBy time.Time
	now     time.Time // cached time, refreshed during long writes
	buf     []byte
	vector  [][]byte
	copyBuf []byte
}

func newSender(conn net.Conn, timeout time.Duration) sender {
	s := sender{conn: conn, timeout: timeout}
	s.tcp = tcpOf(conn)
	s.memory, _ = conn.(*MemoryConn)
	s.linked, _ = conn.(*linkedConn)
	return s
}

// send encodes a response, writes it as one frame, and returns the frame's size.
func (s *sender) send(a Response, now time.Time) (int, error) {
	s.now = now
	if held, ok := a.(Releaser); ok {
		defer held.Release()
	}
	buf, splices, err := a.AppendTo(append(s.buf[:0], 0, 0, 0, 0))
	if err != nil {
		return 0, fmt.Errorf("encode response: %w", err)
	}
	total := len(buf)
	for _, sp := range splices {
		total += sp.File.N + sizeOf(sp.Bytes)
	}
	if total-4 > math.MaxInt32 {
		return 0, fmt.Errorf("response of %d bytes does not fit a frame", total)
	}
	binary.BigEndian.PutUint32(buf, uint32(total-4))
	err = s.write(buf, splices)
	clear(s.vector)
	s.vector = s.vector[:0]
	s.buf = buf
	if cap(buf) > keepOutput {
		s.buf = nil
	}
	return total, err
}

// write gathers buf and the spliced bytes into vectored writes; a file region ends one.
func (s *sender) write(buf []byte, splices []Splice) error {
	if s.linked != nil {
		direct, err := s.linked.writesDirectly()
		if err != nil {
			return err
		}
		if !direct {
			s.tcp = nil
		}
	}
	at := 0
	s.vector = s.vector[:0]
	if s.tcp != nil && slices.ContainsFunc(splices, func(sp Splice) bool { return sp.File.Descriptor != nil }) {
		s.cork(1)
		defer s.cork(0)
	}
	for _, sp := range splices {
		if sp.At > at {
			s.vector = append(s.vector, buf[at:sp.At])
			at = sp.At
		}
		s.vector = append(s.vector, sp.Bytes...)
		if sp.File.N > 0 {
			if err := s.flush(); err != nil {
				return err
			}
			if err := s.sendFile(sp.File); err != nil {
				return err
			}
		}
	}
	if at < len(buf) {
		s.vector = append(s.vector, buf[at:])
	}
	return s.flush()
}

// flush writes the vector, at most about writeStep bytes under one deadline.
func (s *sender) flush() error {
	rest := s.vector
	for len(rest) > 0 {
		n, size := 0, 0
		for n < len(rest) && (n == 0 || size+len(rest[n]) <= writeStep) {
			size += len(rest[n])
			n++
		}
		if err := s.writeVector(rest[:n]); err != nil {
			return err
		}
		rest = rest[n:]
		if len(rest) > 0 {
			s.now = time.Now()
		}
	}
	s.vector = s.vector[:0]
	return nil
}

func (s *sender) writeVector(v [][]byte) error {
	s.extendWriteDeadline()
	var err error
	switch {
	case s.memory != nil:
		err = s.writeMemory(v)
	case s.tcp != nil && len(v) == 1:
		_, err = s.tcp.Write(v[0])
	case s.tcp != nil:
		bufs := net.Buffers(v)
		_, err = bufs.WriteTo(s.tcp)
	default:
		for i := 0; i < len(v) && err == nil; i++ {
			err = s.writeInSteps(v[i])
		}
	}
	return err
}

// writeMemory writes v, which it may change. It renews the deadline for as long as bytes leave.
func (s *sender) writeMemory(v [][]byte) error {
	for {
		n, err := s.memory.WriteBuffers(v)
		if n == 0 || !errors.Is(err, os.ErrDeadlineExceeded) {
			return err
		}
		for n >= int64(len(v[0])) {
			n -= int64(len(v[0]))
			v = v[1:]
		}
		v[0] = v[0][n:]
		s.now = time.Now()
		s.extendWriteDeadline()
	}
}

// writeInSteps renews the deadline after each few bytes. TLS cannot continue a write whose deadline has passed.
func (s *sender) writeInSteps(b []byte) error {
	for step := range slices.Chunk(b, keepOutput) {
		s.now = time.Now()
		s.extendWriteDeadline()
		_, err := s.conn.Write(step)
		if err != nil {
			return err
		}
	}
	return nil
}

// extendWriteDeadline renews the write deadline once half of it has passed.
func (s *sender) extendWriteDeadline() {
	if s.writeBy.Sub(s.now) < s.timeout {
		s.writeBy = s.now.Add(2 * s.timeout)
		_ = s.conn.SetWriteDeadline(s.writeBy)
	}
}

// sendFile sends a file region: from the page cache to the socket where the kernel can, by copying otherwise.
func (s *sender) sendFile(r FileRegion) error {
	if s.tcp != nil && r.Descriptor != nil {
		done, err := s.kernelSend(r)
		if done || err != nil {
			return err
		}
	}
	if s.copyBuf == nil {
		s.copyBuf = make([]byte, keepOutput)
	}
	for r.N > 0 {
		n, err := r.File.ReadAt(s.copyBuf[:min(len(s.copyBuf), r.N)], r.Pos)
		if n == 0 {
			return fmt.Errorf("read stored bytes at %d for a response: %w", r.Pos, err)
		}
		if err := s.writeVector([][]byte{s.copyBuf[:n]}); err != nil {
			return err
		}
		r.Pos += int64(n)
		r.N -= n
		s.now = time.Now()
	}
	return nil
}
