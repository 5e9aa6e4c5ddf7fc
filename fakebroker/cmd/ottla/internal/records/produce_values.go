package records

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
)

// jsonValues is the --input for files with JSON values in any layout.
const jsonValues = "json-values"

const jsonValuesAdvice = "add --input json-values: each JSON value, or each element of an array, is then one record"

// isIncompleteJSON reports whether a line begins an object or an array, and does not end it.
func isIncompleteJSON(line []byte) bool {
	line = bytes.TrimSpace(line)
	if len(line) == 0 || (line[0] != '{' && line[0] != '[') {
		return false
	}
	return errors.Is(json.NewDecoder(bytes.NewReader(line)).Decode(new(json.RawMessage)), io.ErrUnexpectedEOF)
}

// adviseOnJSON looks at the first line of an input, which has had the result failed. It names the flag for JSON that
// is not one value on each line: in the error, or else in a warning.
func (p *recordParser) adviseOnJSON(line []byte, at position, failed error) error {
	isArray := bytes.HasPrefix(bytes.TrimSpace(line), []byte("[")) && json.Valid(line)
	switch {
	case failed != nil && isArray && p.value.chosen != nil:
		return fmt.Errorf("%w\nottla: for an array of values, %s", failed, jsonValuesAdvice)
	case failed == nil && !p.notedIndent && isIncompleteJSON(line):
		p.notedIndent = true
		fmt.Fprintf(p.stderr, "ottla: warning: %v seems to begin indented JSON, but each line becomes a record. "+
			"To keep values whole, %s\n", at, jsonValuesAdvice)
	}
	return failed
}

// parseValues calls emit with each value of an input, on one line, and with the line on which it begins.
func (p *recordParser) parseValues(name string, r io.Reader, emit func(value []byte, line int) error) error {
	values := valueReader{source: bufio.NewReaderSize(r, 1<<16), limit: p.maxLine(), line: 1}
	for {
		value, err := values.next()
		if err == io.EOF {
			return nil
		}
		if errors.Is(err, errLineTooLong) {
			err = fmt.Errorf("the value is too long: a record may have %d bytes. Raise -X max.request.size=N "+
				"and the topic's max.message.bytes", p.maxRecord)
		}
		if err == nil {
			err = emit(value, values.start)
		}
		if err != nil {
			return fmt.Errorf("%v: %w", position{name, values.start}, err)
		}
	}
}

// valueReader finds the JSON values of a stream, and the elements of its outermost arrays. Unlike json.Decoder, it
// counts lines, and limits the size of a value.
type valueReader struct {
	source  *bufio.Reader
	limit   int
	line    int
	start   int // the line on which the last value begins
	inArray bool
}

const jsonBlanks = " \t\r\n"

var errIncomplete = errors.New("the input ends before the closing \", } or ]: is it complete?")

// next returns the next value without its blanks, or io.EOF.
func (v *valueReader) next() ([]byte, error) {
	err := v.skipToValue()
	v.start = v.line
	if err == io.EOF && v.inArray {
		return nil, errIncomplete
	} else if err != nil {
		return nil, err
	}

	text, err := v.readValue()
	if notText := v.checkLines(text); notText != nil {
		return nil, notText
	}
	if err != nil {
		return nil, err
	}
	if err := checkUnicode(text); err != nil {
		return nil, err
	}
	var value bytes.Buffer
	if err := json.Compact(&value, text); err != nil {
		return nil, fmt.Errorf("the value that begins here is not JSON: %w", err)
	}
	return value.Bytes(), nil
}

// checkLines moves start to the first line of a value that is in another encoding.
func (v *valueReader) checkLines(text []byte) error {
	number := v.start
	for line := range bytes.Lines(text) {
		if err := checkText(line); err != nil {
			v.start = number
			return err
		}
		number++
	}
	return nil
}

func (v *valueReader) skipToValue() error {
	for {
		r, _, err := v.source.ReadRune()
		switch {
		case err != nil:
			return err
		case r == '\n':
			v.line++
		case r == '[' && !v.inArray, r == ']' && v.inArray:
			v.inArray = !v.inArray
		case r == ',' && v.inArray, strings.ContainsRune(jsonBlanks+byteOrderMark, r): // joined files have a mark each
		default:
			return v.source.UnreadRune()
		}
	}
}

// readValue reads to the end of a value, and leaves its syntax to the caller. If the value has no end, it
// returns what it has read, whose encoding may be the cause.
func (v *valueReader) readValue() (text []byte, _ error) {
	var inString, escaped bool
	depth := 0
	for len(text) <= v.limit {
		b, err := v.source.ReadByte()
		inWord := depth == 0 && !inString && len(text) > 0 // such as a number, which has no end of its own
		switch {
		case err == io.EOF && inWord:
			return text, nil
		case err == io.EOF:
			return text, errIncomplete
		case err != nil: // such as broken UTF-16, which is in this line
			v.start = v.line
			return nil, err
		case inWord && strings.IndexByte(jsonBlanks+"]", b) >= 0, inWord && v.inArray && b == ',':
			return text, v.source.UnreadByte()
		case b == '\n' && inString:
			return text, fmt.Errorf("a string has no closing quote on line %d", v.line)
		case b == '\n':
			v.line++
		}

		text = append(text, b)
		switch {
		case inString:
			inString, escaped = escaped || b != '"', !escaped && b == '\\'
		case b == '"':
			inString = true
		case b == '{' || b == '[':
			depth++
		case b == '}' || b == ']':
			depth--
		default:
			continue
		}
		if depth <= 0 && !inString {
			return text, nil
		}
	}
	return nil, errLineTooLong
}
