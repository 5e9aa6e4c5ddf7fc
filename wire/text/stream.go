package text

import (
	"bytes"
	"encoding/binary"
	"io"
	"strings"
)

// NewReader returns a reader for a stream of records of any length. It drops a byte order mark at the start and
// converts UTF-16 to UTF-8. All other bytes pass unchanged, line ends included. UTF-32 and broken UTF-16 are errors.
//
// Without a mark, a stream counts as UTF-16 if its first line, or its first eight characters, are ASCII in UTF-16.
// The reader waits for more input only while the first bytes fit several encodings, so it suits a terminal or a pipe.
func NewReader(r io.Reader) io.Reader { return &streamReader{source: r} }

// unmarkedSize is how many bytes decide whether a stream without a mark is UTF-16.
const unmarkedSize = 16

type streamReader struct {
	source  io.Reader
	decoded io.Reader // nil until the encoding is known
}

func (s *streamReader) Read(p []byte) (int, error) {
	if len(p) == 0 {
		return 0, nil
	}
	if s.decoded == nil {
		s.decoded = detect(s.source)
	}
	return s.decoded.Read(p)
}

// detect reads as much of source as it takes to know the encoding, and returns a reader of the decoded stream.
func detect(source io.Reader) io.Reader {
	head := make([]byte, 0, 4096)
	for undecided(head) {
		n, err := source.Read(head[len(head):cap(head)])
		head = head[:len(head)+n]
		if err != nil {
			source = failedReader{err} // a terminal would wait again after it has reported the end
			break
		}
	}
	order, markSize, err := marked(head)
	if err != nil {
		return failedReader{err}
	}
	for _, candidate := range []binary.ByteOrder{binary.LittleEndian, binary.BigEndian} {
		if _, certain := fitsUTF16(head, candidate); certain {
			order = candidate
		}
	}
	rest := io.MultiReader(bytes.NewReader(head[markSize:]), source)
	if order == nil {
		return rest
	}
	return newUTF16Reader(rest, order, markSize)
}

// undecided reports whether the bytes after head can still change the encoding.
func undecided(head []byte) bool {
	for _, mark := range []string{markUTF8, markUTF16BE, markUTF32LE, markUTF32BE} {
		if len(head) < len(mark) && strings.HasPrefix(mark, string(head)) {
			return true
		}
	}
	little, certainlyLittle := fitsUTF16(head, binary.LittleEndian)
	big, certainlyBig := fitsUTF16(head, binary.BigEndian)
	return (little && !certainlyLittle) || (big && !certainlyBig)
}

// fitsUTF16 reports whether head may be the start of ASCII text in UTF-16, and whether it is long enough to be sure.
func fitsUTF16(head []byte, order binary.ByteOrder) (fits, certain bool) {
	low := 0 // the position of the ASCII byte in a code unit
	if order == binary.BigEndian {
		low = 1
	}
	for i, b := range head {
		switch {
		case i%2 == low && !isTextASCII(b), i%2 != low && b != 0:
			return false, false
		case i < 2 && b == '\n': // an empty first line, which must not wait for the next one
			return false, false
		case i%2 == 1 && (head[i-1+low] == '\n' || i+1 == unmarkedSize):
			return true, true
		}
	}
	return true, false
}

type failedReader struct{ err error }

func (f failedReader) Read([]byte) (int, error) { return 0, f.err }
