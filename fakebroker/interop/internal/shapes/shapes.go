// Package shapes makes the records of benchmarks, in two shapes that have little in common. They are the same in each
// run.
package shapes

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"strconv"
)

// Shape is a kind of records. Their values are JSON.
type Shape string

// The shapes.
const (
	// Orders have flat values of one size, in ASCII without escapes. They have 10,000 keys of text, and no headers.
	Orders Shape = "orders"
	// Parcels have nested values of one to four times the size, with floats, maps, blanks and escapes. Each has a binary
	// key of its own, and three headers.
	Parcels Shape = "parcels"
)

// Names are the names of all shapes.
var Names = []string{string(Orders), string(Parcels)}

// Document is a decoded value.
type Document interface {
	// Sum is cheap, and changes if a decoder leaves out a part of the value.
	Sum() uint64
}

// Header is a header of a record.
type Header = struct {
	Key   string
	Value []byte
}

// Values are the values of a topic. They repeat, but not within a batch.
type Values[T any] []T

// At returns the value of record i.
func (v Values[T]) At(i int) T { return v[i%len(v)] }

// Values makes the values for a number of records.
func (s Shape) Values(records, size int) Values[[]byte] {
	random := rand.New(rand.NewPCG(1, 2))
	words := make([]string, 2000)
	for i := range words {
		words[i] = strconv.FormatUint(random.Uint64()>>(20+random.IntN(24)), 36)
	}
	word := func() string { return words[random.IntN(len(words))] }

	var values Values[[]byte]
	for bytes := 0; bytes < 8_000_000 && len(values) < records; bytes += len(values[len(values)-1]) {
		if s == Parcels {
			values = append(values, newParcel(random, word, size))
		} else {
			values = append(values, newOrder(random, word, size))
		}
	}
	return values
}

// Key returns the key of record i. With unique, no other record has it.
func (s Shape) Key(i int, unique bool) []byte {
	if s == Parcels {
		mixed := uint64(i+1) * 0x9E3779B97F4A7C15 // odd, so that no two numbers give the same product
		return binary.LittleEndian.AppendUint64(binary.BigEndian.AppendUint64(make([]byte, 0, 16), mixed), mixed*mixed)
	}
	number := int64(i) * 7919
	if !unique {
		number %= 10_000
	}
	return strconv.AppendInt([]byte("customer-"), number, 10)
}

// Headers returns the headers of record i.
func (s Shape) Headers(i int) []Header {
	if s != Parcels {
		return nil
	}
	return []Header{
		{"traceparent", fmt.Appendf(nil, "00-%032x-00f067aa0ba902b7-01", i+1)},
		{"depot", []byte(`Köln "Süd"`)},
		{"attempt", []byte{0xff, 0, byte(i >> 8), byte(i)}},
	}
}
