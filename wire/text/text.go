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
)

// maxSize is far above any configuration file, schema or bundle of certificates. It stops a data file or a device
// that was named by mistake.
const maxSize = 16 << 20

const markUTF8 = "\xef\xbb\xbf"

var errTooLarge = fmt.Errorf("the text is larger than the limit of %d MiB: is this the right file?", maxSize>>20)

// Decode returns data as UTF-8 with "\n" at the ends of lines. It converts UTF-16, with or without a byte order mark,
// and the line ends "\r\n" and "\r". It drops a byte order mark at the start of any line, because joined files have
// one for each part. The result may share memory with data, which is never changed.
//
// Bytes that are not UTF-8 are kept: the caller knows whether its format allows ISO 8859-1. UTF-32, broken UTF-16 and
// binary data (a NUL byte) are errors. No error quotes the text, which may hold a secret.
func Decode(data []byte) ([]byte, error) {
	order, markSize, err := marked(data)
	if err != nil {
		return nil, err
	}
	switch {
	case order != nil:
		data, err = io.ReadAll(newUTF16Reader(bytes.NewReader(data[markSize:]), order, markSize))
		if err != nil {
			return nil, err
		}
	case markSize == 0:
		data = decodeUnmarked(data)
	}
	data = normalizeLines(data)
	if at := bytes.IndexByte(data, 0); at >= 0 {
		line := 1 + bytes.Count(data[:at], []byte("\n"))
		return nil, fmt.Errorf("line %d has a NUL byte: this is binary data, or a mix of UTF-8 and UTF-16", line)
	}
	return data, nil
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

// normalizeLines ends every line with "\n" and drops the byte order marks at the starts of lines.
func normalizeLines(data []byte) []byte {
	mark := []byte(markUTF8)
	if bytes.IndexByte(data, '\r') < 0 && !bytes.Contains(data, mark) {
		return data
	}
	out := make([]byte, 0, len(data))
	for len(data) > 0 {
		for bytes.HasPrefix(data, mark) {
			data = data[len(mark):]
		}
		end := bytes.IndexAny(data, "\r\n")
		if end < 0 {
			return append(out, data...)
		}
		out = append(append(out, data[:end]...), '\n')
		if bytes.HasPrefix(data[end:], []byte("\r\n")) {
			end++
		}
		data = data[end+1:]
	}
	return out
}
