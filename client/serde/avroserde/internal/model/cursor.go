package model

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"
)

// maxDepth limits the levels of a value, as the library does.
const maxDepth = 1000

var (
	errShort   = errors.New("the data ends in the middle of a value")
	errTooDeep = fmt.Errorf("the value has more than %d levels", maxDepth)
	errTooMany = errors.New("too many values")
)

// cursor reads Avro's bytes. After an error it is at their end, and returns zeros.
type cursor struct {
	rest   []byte
	err    error
	budget int // how many more values skip may pass
}

func newCursor(payload []byte) cursor { return cursor{rest: payload, budget: math.MaxInt} }

func (c *cursor) fail(err error) {
	if c.err == nil {
		c.err = err
	}
	c.rest = nil
}

// end returns the error, also for bytes that are left.
func (c *cursor) end() error {
	if len(c.rest) > 0 {
		return LeftOver(c.rest)
	}
	return c.err
}

// LeftOver returns the error for bytes behind a value.
func LeftOver(rest []byte) error { return fmt.Errorf("%d bytes are left after the value", len(rest)) }

func appendLong(dst []byte, n int64) []byte { return binary.AppendVarint(dst, n) }

func appendBytes[B string | []byte](dst []byte, b B) []byte {
	return append(appendLong(dst, int64(len(b))), b...)
}

func (c *cursor) long() int64 {
	n, size := binary.Varint(c.rest)
	switch {
	case size == 0:
		c.fail(errShort)
	case size < 0:
		c.fail(errors.New("a number has more than 64 bits"))
	default:
		c.rest = c.rest[size:]
	}
	return n
}

func (c *cursor) take(n int64) []byte {
	if n < 0 || n > int64(len(c.rest)) {
		c.fail(errShort)
		return nil
	}
	b := c.rest[:n]
	c.rest = c.rest[n:]
	return b
}

func (c *cursor) bytes() []byte { return c.take(c.long()) }

// index reads which of the branches or symbols of t follows. ok is false after an error.
func (c *cursor) index(t *Type) (_ int, ok bool) {
	i, count := c.long(), len(t.branches)+len(t.symbols)
	if i < 0 || i >= int64(count) {
		c.fail(fmt.Errorf("the index %d is out of range for %v", i, t))
	}
	return int(i), c.err == nil
}

// block returns the number of items in the next block of an array or a map, and 0 at its end.
func (c *cursor) block() int64 {
	count := c.long()
	if count < 0 {
		c.long() // its size in bytes
		count = -count
	}
	if count < 0 || count > int64(c.budget) {
		c.fail(errTooMany)
	}
	if c.err != nil {
		return 0
	}
	return count
}

// skip passes one value.
func (c *cursor) skip(t *Type, depth int) {
	c.budget--
	switch {
	case c.budget < 0:
		c.fail(errTooMany)
	case depth > maxDepth:
		c.fail(errTooDeep)
	}
	if c.err != nil {
		return
	}
	switch t.kind {
	case "int", "long", "enum":
		c.long()
	case "string", "bytes":
		c.bytes()
	case "boolean":
		c.take(1)
	case "float":
		c.take(4)
	case "double":
		c.take(8)
	case "fixed":
		c.take(int64(t.size))
	case "union":
		c.budget++ // a union and its branch are one value
		if i, ok := c.index(t); ok {
			c.skip(t.branches[i], depth+1)
		}
	case "record":
		for _, f := range t.fields {
			c.skip(f.of, depth+1)
		}
	case "array", "map":
		for count := c.block(); count > 0; count = c.block() {
			for ; count > 0 && c.err == nil; count-- {
				if t.kind == "map" {
					c.bytes()
				}
				c.skip(t.items, depth+1)
			}
		}
	}
}

// IsBytes reports the one schema whose values Confluent's serializers write without Avro's length in front.
func (s *Schema) IsBytes() bool { return s.kind == "bytes" }

// AddLength turns the payload of a schema that IsBytes into Avro's encoding.
func AddLength(payload []byte) []byte { return appendBytes(nil, payload) }

// DropLength is the reverse of AddLength, for the value that begins at b[start].
func DropLength(b []byte, start int) []byte {
	_, size := binary.Varint(b[start:])
	return slices.Delete(b, start, start+size)
}

// Branches returns the types of a union, and nothing for other schemas.
func (s *Schema) Branches() []*Type { return s.branches }

// Branch returns the index of the branch with which a payload of a union begins.
func (s *Schema) Branch(payload []byte) (int, error) {
	c := newCursor(payload)
	i, _ := c.index(s.Type)
	return i, c.err
}
