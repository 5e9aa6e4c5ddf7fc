// Package rawjson reads and writes JSON without building its values, for work that the command and the console do for
// each record. There encoding/json would take most of the time, and a faster library would add a module for each
// importer of the SDK. The fuzz tests hold the package to the results of encoding/json.
package rawjson

import "iter"

// Text is JSON, or a part of it.
type Text interface{ ~string | ~[]byte }

// maxDepth is the deepest nesting that encoding/json accepts.
const maxDepth = 10_000

// Reader walks through JSON once, and checks its syntax. After an error it is at the end of the text, and all its
// results are empty. Check Failed before you use what it has read.
type Reader[T Text] struct {
	text   T
	at     int
	depth  int
	failed bool
}

// NewReader returns a reader at the start of text.
func NewReader[T Text](text T) *Reader[T] { return &Reader[T]{text: text} }

// Valid reports whether text is one JSON value, as json.Valid does.
func Valid[T Text](text T) bool {
	r := NewReader(text)
	r.Skip()
	return r.IsWhole()
}

// Failed reports whether the reader has met a syntax error.
func (r *Reader[T]) Failed() bool { return r.failed }

// IsWhole reports whether the reader has met no error, and only blanks are left.
func (r *Reader[T]) IsWhole() bool { return !r.failed && r.Peek() == 0 && r.at == len(r.text) }

// Offset returns how many bytes the reader has passed.
func (r *Reader[T]) Offset() int { return r.at }

func (r *Reader[T]) fail() { r.failed, r.at = true, len(r.text) }

// Peek skips blanks, and returns the first byte of the next value. It returns 0 at the end.
func (r *Reader[T]) Peek() byte {
	for ; r.at < len(r.text); r.at++ {
		if c := r.text[r.at]; c > ' ' || !isBlank(c) {
			return c
		}
	}
	return 0
}

func isBlank(c byte) bool {
	switch c {
	case ' ', '\t', '\r', '\n':
		return true
	}
	return false
}

// Value reads the next value, and returns it as it is written.
func (r *Reader[T]) Value() T {
	r.Peek()
	start := r.at
	r.Skip()
	return r.since(start)
}

// Skip reads the next value.
func (r *Reader[T]) Skip() {
	switch r.Peek() {
	case '"':
		r.skipString()
	case '{':
		for more := r.open('}'); more; more = r.next('}') {
			r.name()
			r.Skip()
		}
	case '[':
		for more := r.open(']'); more; more = r.next(']') {
			r.Skip()
		}
	case 't':
		r.skipWord("true")
	case 'f':
		r.skipWord("false")
	case 'n':
		r.skipWord("null")
	default:
		r.skipNumber()
	}
}

// Members reads an object, for which Peek has returned '{'. It yields the text of each name. The loop must read the
// member's value, and must not end early.
func (r *Reader[T]) Members() iter.Seq[T] {
	return func(yield func(T) bool) {
		for more := r.open('}'); more; more = r.next('}') {
			name := r.name()
			if r.failed || !yield(Unquote(name)) {
				return
			}
		}
	}
}

// Elements reads an array, for which Peek has returned '['. The loop must read each element, and must not end early.
func (r *Reader[T]) Elements() func(yield func() bool) {
	return func(yield func() bool) {
		for more := r.open(']'); more && yield(); {
			more = r.next(']')
		}
	}
}

func (r *Reader[T]) since(start int) T {
	if r.failed {
		return r.text[:0]
	}
	return r.text[start:r.at]
}

// open enters an object or an array, and reports whether it has content.
func (r *Reader[T]) open(closer byte) bool {
	r.at++
	r.depth++
	if r.depth > maxDepth {
		r.fail()
		return false
	}
	return r.Peek() != closer || r.next(closer)
}

// next reads what follows a member or an element, and reports whether that is a comma.
func (r *Reader[T]) next(closer byte) bool {
	switch r.Peek() {
	case ',':
		r.at++
		return true
	case closer:
		r.at++
		r.depth--
	default:
		r.fail()
	}
	return false
}

// name reads a name and its colon, and returns the name in its quotes.
func (r *Reader[T]) name() T {
	if r.Peek() != '"' {
		r.fail()
		return r.text[:0]
	}
	start := r.at
	r.skipString()
	name := r.since(start)
	if r.Peek() != ':' || !r.take(':') {
		r.fail()
	}
	return name
}

// take reads the next byte if it is c.
func (r *Reader[T]) take(c byte) bool {
	found := r.at < len(r.text) && r.text[r.at] == c
	if found {
		r.at++
	}
	return found
}

func (r *Reader[T]) skipWord(word string) {
	for i := range len(word) {
		if !r.take(word[i]) {
			r.fail()
		}
	}
}

func (r *Reader[T]) skipNumber() {
	r.take('-')
	if !r.take('0') {
		r.skipDigits()
	}
	if r.take('.') {
		r.skipDigits()
	}
	if r.take('e') || r.take('E') {
		if !r.take('+') {
			r.take('-')
		}
		r.skipDigits()
	}
}

// skipDigits reads at least one digit.
func (r *Reader[T]) skipDigits() {
	start := r.at
	for r.at < len(r.text) && r.text[r.at]-'0' <= 9 {
		r.at++
	}
	if r.at == start {
		r.fail()
	}
}

func (r *Reader[T]) skipString() {
	text := r.text
	for i := r.at + 1; i < len(text); {
		switch c := text[i]; {
		case !needsEscape[c]:
			i++
		case c == '"':
			r.at = i + 1
			return
		case c == '\\' && i+1 < len(text) && text[i+1] == '"': // JSON in a string has too many of these for a call each
			i += 2
		default:
			_, size := unitAt(text[i:])
			if size == 0 {
				r.fail()
				return
			}
			i += size
		}
	}
	r.fail()
}
