package floor

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"net"
	"sync"

	"github.com/ottla-kafka/ottla/fakebroker/interop/bench/internal/work"
)

// A frame on the skeleton's connection is a length of four bytes, a checksum of four, and that many bytes.
const header = 8

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// seal fills in the header of a frame.
func seal(frame []byte) []byte {
	binary.BigEndian.PutUint32(frame, uint32(len(frame)-header))
	binary.BigEndian.PutUint32(frame[4:], crc32.Checksum(frame[header:], castagnoli))
	return frame
}

// readFrame reads a frame into buffer, and checks it.
func readFrame(conn net.Conn, buffer []byte) ([]byte, error) {
	if _, err := io.ReadFull(conn, buffer[:header]); err != nil {
		return nil, err
	}
	length := int(binary.BigEndian.Uint32(buffer))
	if length > len(buffer)-header {
		return nil, fmt.Errorf("a frame of %d bytes is too long", length)
	}
	body := buffer[header : header+length]
	if _, err := io.ReadFull(conn, body); err != nil {
		return nil, err
	}
	if crc32.Checksum(body, castagnoli) != binary.BigEndian.Uint32(buffer[4:]) {
		return nil, errors.New("a frame has a wrong checksum")
	}
	return body, nil
}

// Serve listens for one skeleton client, in place of a broker. The caller must close the listener.
func Serve(j work.Job) (net.Listener, error) {
	all, _, err := batches(j, 1)
	if err != nil {
		return nil, err
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	go func() { // ends with the listener or the client
		conn, err := l.Accept()
		if err != nil {
			return
		}
		defer conn.Close()
		frame, buffer := seal(append(make([]byte, header), all[0].packed...)), make([]byte, 2*batchSize)
		for err == nil {
			if j.Kind == work.Consume {
				_, err = conn.Write(frame)
			} else {
				_, err = readFrame(conn, buffer)
				if err == nil {
					_, err = conn.Write(buffer[:header])
				}
			}
		}
	}()
	return l, nil
}

// Skeleton does what no client can avoid, without Kafka's protocol, against Serve at j.Addr. It moves as many bytes as
// the codec would leave, but does not run the codec.
func Skeleton(j work.Job, m *work.Meter) error {
	all, _, err := batches(j, 1)
	if err != nil {
		return err
	}
	conn, err := net.Dial("tcp", j.Addr)
	if err != nil {
		return err
	}
	defer conn.Close()
	if j.Kind == work.Consume {
		return consume(conn, j, all[0], m)
	}
	return produce(conn, j, all[0], m)
}

// consume reads, checks and decodes batches, and calls a handler for each record.
func consume(conn net.Conn, j work.Job, like batch, m *work.Meter) error {
	records := 0
	bytes := 0
	buffer := make([]byte, 2*batchSize)
	handle := func(_ int32, _ int64, _, value []byte) { records, bytes = records+1, bytes+len(value) }
	m.Start()
	for records < j.Records {
		body, err := readFrame(conn, buffer)
		if err != nil {
			return err
		}
		if j.Codec != "none" {
			body = like.plain
		}
		eachRecord(body, handle)
	}
	m.Stop(records)
	if bytes != records*j.Size {
		return fmt.Errorf("%d records of %d bytes have %d bytes", records, j.Size, bytes)
	}
	return nil
}

// produce encodes each record under a lock, writes full batches, and calls a function for each acknowledged record.
func produce(conn net.Conn, j work.Job, like batch, m *work.Meter) error {
	type pending struct {
		frame []byte
		done  []func(error)
	}
	const inFlight = 5
	free, sent := make(chan *pending, inFlight+1), make(chan *pending, inFlight)
	for range cap(free) {
		free <- &pending{frame: make([]byte, header, 2*batchSize)}
	}
	go func() { // ends with sent
		var ack [header]byte
		for p := range sent {
			_, err := io.ReadFull(conn, ack[:])
			for _, done := range p.done {
				done(err)
			}
			p.frame, p.done = p.frame[:header], p.done[:0]
			free <- p
		}
	}()
	defer close(sent)
	var mu sync.Mutex
	var acks work.Acks
	values := work.NewValues(j)
	open := <-free
	done := func(err error) { acks.Add(1, err) }
	m.Start()
	for i := range j.Records {
		mu.Lock()
		open.frame, open.done = appendRecord(open.frame, len(open.done), values.At(i)), append(open.done, done)
		mu.Unlock()
		if len(open.done) < like.records && i < j.Records-1 {
			continue
		}
		size := int64(len(open.frame)-header) * int64(len(like.packed)) / int64(len(like.plain))
		if _, err := conn.Write(seal(open.frame[:header+size])); err != nil {
			return err
		}
		sent <- open
		open = <-free
	}
	err := acks.Await(j.Records)
	m.Stop(j.Records)
	return err
}
