package protobuf

import (
	"fmt"
	"strings"
	"text/scanner"

	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/ordered"
)

// Limits of one file. The compiler needs a few hundred bytes for each token, and a field has five or six tokens.
const (
	maxDepth  = 100 // of brackets
	maxWords  = 60_000
	maxBase64 = 256 << 10
)

// mayBeBase64 reports whether a schema lacks the characters that every .proto text has.
func mayBeBase64(text string) bool { return text != "" && !strings.ContainsAny(text, " ;\"") }

// withinLimits refuses a file that would take the compiler too much time or memory.
func withinLimits(text string) error {
	if mayBeBase64(text) && len(text) > maxBase64 {
		return fmt.Errorf("a descriptor of more than %d KiB in base64: split the file, and use references", maxBase64>>10)
	}
	return withinWords(text, maxWords, "split the file, and use references")
}

// withinWords limits the tokens of a text, and their nesting. advice is for a text with too many.
func withinWords(text string, most int, advice string) error {
	s := newScanner(text)
	for level, words := 0, 0; words <= most; words++ {
		switch s.Scan() {
		case scanner.EOF:
			return nil
		case '{', '[', '<', '(':
			level++
			if level > maxDepth {
				return ordered.At(text, s.Offset, fmt.Sprintf("nested more than %d levels deep", maxDepth))
			}
		case '}', ']', '>', ')':
			level = max(level-1, 0)
		}
	}
	return ordered.At(text, s.Offset, fmt.Sprintf("more than %d words and signs: %s", most, advice))
}

func newScanner(text string) *scanner.Scanner {
	var s scanner.Scanner // Go's syntax of comments and strings is the same as Protobuf's
	s.Init(strings.NewReader(text))
	s.Mode = scanner.ScanIdents | scanner.ScanFloats | scanner.ScanChars | scanner.ScanStrings | scanner.ScanComments
	s.Error = func(*scanner.Scanner, string) {} // the compiler reports them
	return &s
}
