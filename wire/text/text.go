// Package text reads text files in the forms in which editors and shells save them, and makes names safe to print.
// The client, the broker and the command all use it, so a file means the same to each of them.
package text

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"
	"unicode/utf8"
)

// maxSize is far above any configuration file, schema or bundle of certificates. It stops a data file or a device
// that was named by mistake.
const maxSize = 16 << 20

// mark is the byte order mark in UTF-8.
const mark = "\ufeff"

var errTooLarge = fmt.Errorf("the text is larger than the limit of %d MiB: is this the right file?", maxSize>>20)

// These errors continue a sentence whose subject is a line.
var (
	errNUL = errors.New("has a NUL byte, as binary data, UTF-32 and UTF-16 without a byte order mark do: " +
		"save the file as UTF-8")
	errNotUTF8 = errors.New("is not UTF-8: save the file as UTF-8")
)

// CheckLine returns an error if a line has a NUL byte or is not UTF-8. Put a subject such as "line 3" before it.
func CheckLine(line []byte) error {
	switch {
	case bytes.IndexByte(line, 0) >= 0:
		return errNUL
	case !utf8.Valid(line):
		return errNotUTF8
	}
	return nil
}

// Check calls [CheckLine] for each line of a decoded text. Its error names the line.
func Check(decoded []byte) error {
	number := 0
	for line := range bytes.Lines(decoded) {
		number++
		if err := CheckLine(line); err != nil {
			return fmt.Errorf("line %d %w", number, err)
		}
	}
	return nil
}

// Decode converts data as [NewReader] does, and ends each line with "\n" instead of "\r\n" or "\r". It drops a byte
// order mark at the start of any line, because joined files have one for each part. A NUL byte is an error. Errors
// name the line and never quote the text, which may hold a secret.
//
// Bytes that are not UTF-8 are kept, because they do no harm in a comment. Give the rest to [CheckLine], or all of a
// format without comments to [Check].
func Decode(data []byte) ([]byte, error) {
	decoded, err := io.ReadAll(NewReader(bytes.NewReader(data)))
	decoded = normalizeLines(decoded)
	before, _, hasNUL := bytes.Cut(decoded, []byte{0})
	line := 1 + bytes.Count(before, []byte("\n"))
	switch {
	case hasNUL:
		return nil, fmt.Errorf("line %d %w", line, errNUL)
	case err != nil:
		return nil, fmt.Errorf("line %d: %w", line, err)
	}
	return decoded, nil
}

// Read reads r to its end and decodes it as [Decode] does. It stops with an error after 16 MiB.
func Read(r io.Reader) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(r, maxSize+1))
	if err != nil {
		return nil, err
	}
	if len(data) > maxSize {
		return nil, errTooLarge
	}
	return Decode(data)
}

// ReadFile reads a file as [Read] does. Every error is an [fs.PathError], so it names the file.
func ReadFile(name string) ([]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	if info, err := f.Stat(); err == nil && info.Mode().IsRegular() && info.Size() > maxSize {
		return nil, &fs.PathError{Op: "read", Path: name, Err: errTooLarge}
	}
	data, err := Read(f)
	if _, named := errors.AsType[*fs.PathError](err); err != nil && !named {
		err = &fs.PathError{Op: "read", Path: name, Err: err}
	}
	return data, err
}

// ReadValue reads a file that holds one value, such as a token or a password, and trims the white space around it.
func ReadValue(name string) (string, error) {
	data, err := ReadFile(name)
	if err != nil {
		return "", err
	}
	if err := Check(data); err != nil {
		return "", &fs.PathError{Op: "read", Path: name, Err: err}
	}
	return strings.TrimSpace(string(data)), nil
}

// normalizeLines ends every line with "\n" and drops the byte order marks at the starts of lines.
func normalizeLines(data []byte) []byte {
	data = bytes.ReplaceAll(data, []byte("\r\n"), []byte("\n"))
	data = bytes.ReplaceAll(data, []byte("\r"), []byte("\n"))
	out := data[:0]
	for line := range bytes.Lines(data) {
		out = append(out, bytes.TrimLeft(line, mark)...)
	}
	return out
}
