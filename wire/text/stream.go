package text

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// NewReader returns a reader for a stream of any length. It drops a byte order mark at the start, and converts UTF-16
// that has one. Half a character of UTF-16 is an error. All other bytes pass unchanged, so give each line to
// [CheckLine]. The reader does not wait for the bytes after a line, so it suits a terminal or a pipe.
func NewReader(r io.Reader) io.Reader { return &streamReader{source: bufio.NewReader(r)} }

type streamReader struct {
	source  *bufio.Reader
	decoded io.Reader // nil until the first byte has arrived
}

func (s *streamReader) Read(p []byte) (int, error) {
	if s.decoded == nil {
		first, err := s.source.Peek(1)
		if err != nil {
			return 0, err
		}
		// The decoder waits for three bytes, and a typed "y\n" has two. So it gets only what may begin with a mark.
		s.decoded = s.source
		if strings.IndexByte("\xef\xfe\xff", first[0]) >= 0 {
			s.decoded = transform.NewReader(s.source, &strict{Transformer: unicode.BOMOverride(transform.Nop)})
		}
	}
	return s.decoded.Read(p)
}

var errHalfCharacter = errors.New("the UTF-16 has half a character: save the file as UTF-8")

// strict stops where its decoder has replaced half a character of UTF-16 with U+FFFD. x/text has no option for that.
type strict struct {
	transform.Transformer
	begun, isUTF16 bool // set when the decoder has taken its first bytes
}

func (s *strict) Transform(dst, src []byte, atEOF bool) (nDst, nSrc int, err error) {
	nDst, nSrc, err = s.Transformer.Transform(dst, src, atEOF)
	if !s.begun && nSrc > 0 {
		s.begun = true
		s.isUTF16 = bytes.HasPrefix(src, []byte("\xff\xfe")) || bytes.HasPrefix(src, []byte("\xfe\xff"))
	}
	decoded := dst[:nDst]
	if !s.isUTF16 || !bytes.Contains(decoded, []byte("\ufffd")) {
		return nDst, nSrc, err
	}
	// The text may have a U+FFFD of its own. The walk is backwards, because src may begin with the mark.
	for end := nSrc; len(decoded) > 0 && end > 0; {
		r, size := utf8.DecodeLastRune(decoded)
		start := max(0, end-2*utf16.RuneLen(r))
		if end%2 == 1 { // a single byte at the end
			start = end - 1
		}
		decoded = decoded[:len(decoded)-size]
		if unit := string(src[start:end]); r == utf8.RuneError && unit != "\xfd\xff" && unit != "\xff\xfd" {
			nDst, err = len(decoded), errHalfCharacter
		}
		end = start
	}
	return nDst, nSrc, err
}
