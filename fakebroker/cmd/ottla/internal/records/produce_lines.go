package records

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"

	"github.com/ottla-kafka/ottla/wire/text"
)

const byteOrderMark = "\ufeff"

var (
	errLineTooLong = errors.New("the line is too long")
	errOnlyCR      = errors.New("the lines end with CR alone: save the file with LF or CRLF, or keep each CR with --input raw")
)

// checkText refuses a line in another encoding, which would reach the topic's readers as garbage.
func checkText(line []byte) error {
	if err := text.CheckLine(line); err != nil {
		return fmt.Errorf("the line %w. For binary data, use --input raw, or value_base64 in a JSON record", err)
	}
	return nil
}

// forEachLine calls yield with each line and its number, and returns the number at which it stopped. A line lacks its
// line feed, and the next one reuses its memory. Unless raw is set, it goes through textLine. A line of more than limit
// bytes ends the input without being read to its end.
func forEachLine(r io.Reader, raw bool, limit int, yield func(line []byte, n int) error) (n int, err error) {
	lines := bufio.NewReaderSize(r, 1<<16)
	var memory []byte
	for n = 1; ; n++ {
		line, err := appendLine(memory[:0], lines, limit+len(byteOrderMark+"\r\n"))
		memory = line
		if err == errLineTooLong && !raw && hasInnerCR(line) {
			return n, errOnlyCR
		}
		if err != nil && err != io.EOF {
			return n, err
		}
		if len(line) == 0 {
			return n, nil
		}
		last := err == io.EOF
		line, err = bytes.TrimSuffix(line, []byte("\n")), nil
		if !raw {
			line, err = textLine(line, last)
		}
		if err == nil {
			err = yield(line, n)
		}
		if err != nil || last {
			return n, err
		}
	}
}

// appendLine reads a line. It returns the start of one with errLineTooLong.
func appendLine(line []byte, r *bufio.Reader, limit int) ([]byte, error) {
	for {
		part, err := r.ReadSlice('\n')
		if len(line)+len(part) > limit {
			return line, errLineTooLong
		}
		line = append(line, part...)
		if err != bufio.ErrBufferFull {
			return line, err
		}
	}
}

// textLine checks a line, and drops the CR of a Windows line end and the byte order mark of a joined file. A CR in
// a line that a line feed ends is data, as in HL7.
func textLine(line []byte, noLineFeed bool) ([]byte, error) {
	if err := checkText(line); err != nil {
		return nil, err
	}
	if noLineFeed && hasInnerCR(line) {
		return nil, errOnlyCR
	}
	return bytes.TrimPrefix(bytes.TrimSuffix(line, []byte("\r")), []byte(byteOrderMark)), nil
}

func hasInnerCR(line []byte) bool {
	return bytes.ContainsRune(bytes.TrimSuffix(line, []byte("\r")), '\r')
}
