package machine

import (
	"encoding/binary"
	"fmt"
)

// Stranger is a protocol other than Kafka, as recognized from the first bytes of a response.
type Stranger uint8

// The protocols that the first four bytes can identify.
const (
	Unknown      Stranger = iota
	TLSAlert              // 0x15 0x03: a TLS alert, as length 352,518,912 and up (KIP-498)
	TLSHandshake          // 0x16 0x03
	HTTP                  // "HTTP", as length 1,213,486,160
	SSH                   // "SSH-"
)

// FrameError is an invalid length prefix of a frame.
type FrameError struct {
	Length   int32
	Limit    int
	Stranger Stranger
}

// Error says what arrived instead of a response.
func (e *FrameError) Error() string {
	switch e.Stranger {
	case TLSAlert:
		return fmt.Sprintf("a TLS alert came instead of a Kafka response (read as length %d)", e.Length)
	case TLSHandshake:
		return fmt.Sprintf("a TLS handshake came instead of a Kafka response (read as length %d)", e.Length)
	case HTTP:
		return fmt.Sprintf("an HTTP response came instead of a Kafka response (read as length %d)", e.Length)
	case SSH:
		return fmt.Sprintf("an SSH greeting came instead of a Kafka response (read as length %d)", e.Length)
	}
	if e.Length < 4 {
		return fmt.Sprintf("response announces %d bytes, the least possible is 4", e.Length)
	}
	return fmt.Sprintf("response announces %d bytes, the limit is %d (Config.MaxResponseBytes)", e.Length, e.Limit)
}

// FrameLength decodes the four-byte length prefix of a frame. It checks for other protocols first, so that a limit
// above 352 MB does not hide a TLS alert.
func FrameLength(b []byte, limit int) (int, error) {
	n := int32(binary.BigEndian.Uint32(b))
	stranger := Unknown
	switch {
	case b[0] == 0x15 && b[1] == 3:
		stranger = TLSAlert
	case b[0] == 0x16 && b[1] == 3:
		stranger = TLSHandshake
	case string(b[:4]) == "HTTP":
		stranger = HTTP
	case string(b[:4]) == "SSH-":
		stranger = SSH
	}
	if stranger != Unknown || n < 4 || int64(n) > int64(limit) {
		return 0, &FrameError{Length: n, Limit: limit, Stranger: stranger}
	}
	return int(n), nil
}

// FirstChunk is the largest buffer that is allocated on the strength of a length prefix alone.
const FirstChunk = 64 << 10

// NextSize returns the next size of a frame's buffer, so that a false length prefix cannot exhaust memory. The buffer
// starts at up to FirstChunk, and then grows to four times what has arrived. trusted is a size that the caller
// requested or has already received on this connection. A frame up to that size gets its whole buffer once the first
// chunk has arrived.
func NextSize(arrived, total, trusted int) int {
	switch {
	case total <= FirstChunk:
		return total
	case arrived < FirstChunk:
		return FirstChunk
	case total <= trusted:
		return total
	}
	return min(total, 4*arrived)
}
