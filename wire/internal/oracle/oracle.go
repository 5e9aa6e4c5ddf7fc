// Package oracle provides expected values from Apache Kafka to the tests of wire.
//
// The data is in testdata, in the directories wire, batches, hashing and tables. The tool record of .ci/run writes it.
// It is checked in, so that go test needs nothing else. With the environment variable OTTLA_ORACLE=DIR the same tests
// read another directory of the same form:
//
//	OTTLA_ORACLE=DIR go test -run Oracle ./wire/...
//
// A relative DIR is searched in the test's directory and then in its parents, because go test runs each package in its
// own directory.
//
// Only test files import this package: it embeds three megabytes.
package oracle

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"embed"
	"encoding/json"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ottla-kafka/ottla/wire/testdata/newkafka"
)

//go:embed testdata
var embedded embed.FS

// maxLine bounds one line of a data file; the longest of the project's copy is about 2 MiB.
const maxLine = 64 << 20

// FS returns the directory with the data: OTTLA_ORACLE, or the embedded copy.
func FS() fs.FS {
	if dir := os.Getenv("OTTLA_ORACLE"); dir != "" {
		return os.DirFS(locate(dir))
	}
	sub, err := fs.Sub(embedded, "testdata")
	if err != nil {
		panic(err) // the embedded directory is part of this package
	}
	return sub
}

// locate finds a relative directory in the working directory or its parents. If there is none it returns dir, so that
// opening a file reports the error.
func locate(dir string) string {
	if filepath.IsAbs(dir) {
		return dir
	}
	at, err := os.Getwd()
	for err == nil {
		if info, err := os.Stat(filepath.Join(at, dir)); err == nil && info.IsDir() {
			return filepath.Join(at, dir)
		}
		if filepath.Dir(at) == at {
			break
		}
		at = filepath.Dir(at)
	}
	return dir
}

// Open opens a file of the oracle, such as "batches/good.jsonl.gz", and decompresses it if the name ends in .gz. A
// missing file fails the test, so no vector is skipped. The file is closed when the test ends.
func Open(tb testing.TB, name string) io.Reader {
	tb.Helper()
	newkafka.Hint(tb)
	f, err := FS().Open(filepath.ToSlash(name))
	if err != nil {
		tb.Fatalf("oracle file: %v", err)
	}
	tb.Cleanup(func() { _ = f.Close() })
	if !strings.HasSuffix(name, ".gz") {
		return f
	}
	z, err := gzip.NewReader(f)
	if err != nil {
		tb.Fatalf("oracle file %s: %v", name, err)
	}
	return z
}

// Lines calls fn with each line of a file, without its end, and with its number from 1. The bytes are valid during the
// call only.
func Lines(tb testing.TB, name string, fn func(n int, line []byte)) {
	tb.Helper()
	sc := bufio.NewScanner(Open(tb, name))
	sc.Buffer(make([]byte, 1<<16), maxLine)
	n := 0
	for sc.Scan() {
		n++
		fn(n, sc.Bytes())
	}
	if err := sc.Err(); err != nil {
		tb.Fatalf("oracle file %s after line %d: %v", name, n, err)
	}
	if n == 0 {
		tb.Fatalf("oracle file %s is empty", name)
	}
}

// JSONLines decodes each line of a .jsonl or .jsonl.gz file into a new T and calls fn with it. Numbers that land in an
// any stay json.Number, since int64 values go beyond what a float64 holds.
func JSONLines[T any](tb testing.TB, name string, fn func(n int, v T)) {
	tb.Helper()
	Lines(tb, name, func(n int, line []byte) {
		var v T
		dec := json.NewDecoder(bytes.NewReader(line))
		dec.UseNumber()
		if err := dec.Decode(&v); err != nil {
			tb.Fatalf("oracle file %s line %d: %v", name, n, err)
		}
		fn(n, v)
	})
}

// Table reads a .tsv file whose first line names the columns, and calls fn with each row as column -> value; the
// escapes \t \n \r \\ are undone.
func Table(tb testing.TB, name string, fn func(n int, row map[string]string)) {
	tb.Helper()
	var cols []string
	Lines(tb, name, func(n int, line []byte) {
		cells := strings.Split(string(line), "\t")
		if n == 1 {
			cols = cells
			return
		}
		row := make(map[string]string, len(cols))
		for i, c := range cols {
			if i < len(cells) {
				row[c] = unescape.Replace(cells[i])
			}
		}
		fn(n, row)
	})
}

var unescape = strings.NewReplacer(`\\`, `\`, `\t`, "\t", `\n`, "\n", `\r`, "\r")
