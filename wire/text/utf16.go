package text

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"unicode/utf16"
	"unicode/utf8"
)

const (
	markUTF16LE = "\xff\xfe"
	markUTF16BE = "\xfe\xff"
	markUTF32LE = "\xff\xfe\x00\x00"
	markUTF32BE = "\x00\x00\xfe\xff"
)

// marked returns the size of the byte order mark that data begins with. The order is nil unless the mark is UTF-16's.
func marked(data []byte) (order binary.ByteOrder, markSize int, err error) {
	has := func(mark string) bool { return bytes.HasPrefix(data, []byte(mark)) }
	switch {
	case has(markUTF32LE), has(markUTF32BE):
		return nil, 0, errors.New("the text is UTF-32: save it as UTF-8")
	case has(markUTF16LE):
		return binary.LittleEndian, len(markUTF16LE), nil
	case has(markUTF16BE):
		return binary.BigEndian, len(markUTF16BE), nil
	case has(markUTF8):
		return nil, len(markUTF8), nil
	}
	return nil, 0, nil
}

// decodeUnmarked converts UTF-16 that has no byte order mark, and returns other data unchanged. In such text every
// ASCII character has a zero byte on the same side. UTF-8 text has no zero bytes, and binary data has control
// characters.
func decodeUnmarked(data []byte) []byte {
	if bytes.IndexByte(data, 0) < 0 {
		return data
	}
	var zeros [2]int
	for i, b := range data {
		if b == 0 {
			zeros[i%2]++
		}
	}
	var order binary.ByteOrder = binary.LittleEndian
	if zeros[0] > zeros[1] {
		order = binary.BigEndian
	}
	if units := len(data) / 2; max(zeros[0], zeros[1]) < units/4 {
		return data
	}
	decoded, err := io.ReadAll(newUTF16Reader(bytes.NewReader(data), order, 0))
	if err != nil || bytes.ContainsFunc(decoded, func(r rune) bool { return r < ' ' && !isTextASCII(byte(r)) }) {
		return data
	}
	return decoded
}

// isTextASCII reports whether b is a printable ASCII character or white space.
func isTextASCII(b byte) bool { return (b >= ' ' && b <= '~') || (b >= '\t' && b <= '\r') }

// utf16Reader converts UTF-16 to UTF-8. It reads from its source only when it has no whole character to return.
type utf16Reader struct {
	source  io.Reader
	order   binary.ByteOrder
	offset  int64  // of raw[0] in the input, for errors
	raw     []byte // read and not yet converted: less than one character between calls
	decoded bytes.Buffer
	err     error
}

func newUTF16Reader(source io.Reader, order binary.ByteOrder, offset int) *utf16Reader {
	return &utf16Reader{source: source, order: order, offset: int64(offset), raw: make([]byte, 0, 4096)}
}

func (u *utf16Reader) Read(p []byte) (int, error) {
	for u.decoded.Len() == 0 && u.err == nil && len(p) > 0 {
		n, err := u.source.Read(u.raw[len(u.raw):cap(u.raw)])
		u.raw = u.raw[:len(u.raw)+n]
		if valid := u.convert(); !valid || (err == io.EOF && len(u.raw) > 0) {
			err = fmt.Errorf("the text begins as UTF-16 and has half a character at byte %d: save it as UTF-8",
				u.offset)
		}
		u.err = err
	}
	if u.decoded.Len() == 0 {
		return 0, u.err
	}
	return u.decoded.Read(p)
}

// convert moves the whole characters of raw to decoded. It stops at a surrogate that lacks its other half.
func (u *utf16Reader) convert() (valid bool) {
	rest := u.raw
	for len(rest) >= 2 {
		r, size := rune(u.order.Uint16(rest)), 2
		if utf16.IsSurrogate(r) {
			if len(rest) < 4 {
				break
			}
			r, size = utf16.DecodeRune(r, rune(u.order.Uint16(rest[2:]))), 4
			if r == utf8.RuneError {
				return false
			}
		}
		u.decoded.WriteRune(r)
		rest, u.offset = rest[size:], u.offset+int64(size)
	}
	u.raw = u.raw[:copy(u.raw, rest)]
	return true
}
