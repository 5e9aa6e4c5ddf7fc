package records

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"unicode"
	"unicode/utf8"

	"github.com/ottla-kafka/ottla/wire/text"
)

const byteOrderMark = "\ufeff"

// sampleSize bounds the start of the first line, which decides whether an input is text.
const sampleSize = 4096

// decodeText returns source as text.NewReader decodes it, and whether that converts UTF-16. Binary data may begin
// with the bytes of a byte order mark by chance. So source stays unchanged unless its first line decodes to text.
func decodeText(source io.Reader) (decoded io.Reader, converted bool) {
	var consumed bytes.Buffer
	first, err := bufio.NewReaderSize(text.NewReader(io.TeeReader(source, &consumed)), sampleSize).ReadSlice('\n')
	head := consumed.Bytes()
	whole := io.MultiReader(bytes.NewReader(head), source)
	switch {
	case err != nil && err != io.EOF && err != bufio.ErrBufferFull:
		littleEndian := bytes.Contains(head, []byte("\n\x00\x00\x00")) &&
			bytes.HasPrefix(head, []byte("\xff\xfe\x00\x00"))
		bigEndian := bytes.Contains(head, []byte("\x00\x00\x00\n")) &&
			bytes.HasPrefix(head, []byte("\x00\x00\xfe\xff"))
		if littleEndian || bigEndian {
			return text.NewReader(whole), false // UTF-32, which it refuses by name
		}
		return whole, false
	case bytes.HasPrefix(head, []byte(byteOrderMark)):
		return text.NewReader(whole), false
	case len(first) == 0 && len(head) == 2: // an empty file that has only the mark of UTF-16
		return text.NewReader(whole), false
	case bytes.HasPrefix(head, first) || !looksLikeText(first):
		return whole, false
	}
	return text.NewReader(whole), true
}

// looksLikeText reports whether a line has an ASCII character, which may be its end, and no control character.
func looksLikeText(line []byte) bool {
	return bytes.ContainsFunc(line, func(r rune) bool { return r < utf8.RuneSelf }) &&
		!bytes.ContainsFunc(line, func(r rune) bool { return unicode.IsControl(r) && !unicode.IsSpace(r) })
}

var errLineTooLong = errors.New("the line is too long")

// forEachLine calls yield with each line and its number, and returns the number at which it stopped. A line is a new
// slice without its line feed. Unless raw is set, it also loses a carriage return at its end, and a text line loses a
// byte order mark at its start. A line of more than limit bytes ends the input without being read to its end.
func forEachLine(r io.Reader, raw bool, limit int, yield func(line []byte, n int) error) (n int, err error) {
	lines := bufio.NewReaderSize(r, 1<<16)
	for n = 1; ; n++ {
		line, err := readLine(lines, limit+len(byteOrderMark+"\r\n"))
		if err != nil && err != io.EOF {
			return n, err
		}
		if len(line) == 0 {
			return n, nil
		}
		parts := [][]byte{bytes.TrimSuffix(line, []byte("\n"))}
		if !raw {
			parts = textLines(parts[0], n == 1 && err == io.EOF)
		}
		for i, part := range parts {
			if err := yield(part, n+i); err != nil {
				return n + i, err
			}
		}
		if err == io.EOF {
			return n, nil
		}
	}
}

func readLine(r *bufio.Reader, limit int) (line []byte, err error) {
	for {
		part, err := r.ReadSlice('\n')
		if len(line)+len(part) > limit {
			return nil, errLineTooLong
		}
		line = append(line, part...)
		if err != bufio.ErrBufferFull {
			return line, err
		}
	}
}

// textLines trims a line. If it is the whole input and ends with a carriage return, that is the input's line end.
func textLines(line []byte, whole bool) [][]byte {
	line, endsWithCR := bytes.CutSuffix(line, []byte("\r"))
	if rest, marked := bytes.CutPrefix(line, []byte(byteOrderMark)); marked && utf8.Valid(rest) {
		line = rest
	}
	usesCR := whole && endsWithCR
	if usesCR && utf8.Valid(line) && looksLikeText(line) {
		return bytes.Split(line, []byte("\r"))
	}
	return [][]byte{line}
}
