package work

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"strconv"
)

// The kinds of payload. Both are JSON.
const (
	Text   = "text"   // a few fields, and words from a list of 400
	Events = "events" // orders: the same field names again and again, with random ids and numbers
)

// pool is the number of different values. They fill more than any batch, so a codec never sees one twice.
const pool = 1 << 14

// Values are the values of a job. They are the same in each run.
type Values [][]byte

// At returns the value of record i.
func (v Values) At(i int) []byte { return v[i&(pool-1)] }

// NewValues makes the values for j.Records records of j.Size bytes, which is at least 100.
func NewValues(j Job) Values {
	random := rand.New(rand.NewPCG(1, uint64(j.Size)))
	words := make([][]byte, 400)
	for i := range words {
		for range 3 + random.IntN(8) {
			words[i] = append(words[i], byte('a'+random.IntN(26)))
		}
	}
	values := make(Values, min(pool, j.Records))
	var b []byte
	for i := range values {
		if j.Payload == Events {
			b = appendEvent(b[:0], random, i, j.Size)
		} else {
			b = appendText(b[:0], random, words, j.Size)
		}
		values[i] = bytes.Clone(b)
	}
	return values
}

func appendText(b []byte, random *rand.Rand, words [][]byte, size int) []byte {
	b = fmt.Appendf(b, `{"id":%d,"user":"u-%s","amount":%.4f,"text":"`,
		random.Int64N(1e12), strconv.FormatInt(random.Int64N(1e6), 36), random.Float64()*1000)
	for len(b) < size {
		b = append(append(b, words[random.IntN(len(words))]...), ' ')
	}
	return append(b[:size-2], `"}`...)
}

// appendEvent writes as many fields and items as fit, and fills the rest with spaces.
func appendEvent(b []byte, random *rand.Rand, i, size int) []byte {
	pick := func(from ...string) string { return from[random.IntN(len(from))] }
	add := func(format string, args ...any) bool {
		longer := fmt.Appendf(b, format, args...)
		if len(longer) > size-len("]}") {
			return false
		}
		b = longer
		return true
	}
	const item = `{"sku":"SKU-%05d","quantity":%d,"price_cents":%d}`
	addItem := func(before string) bool {
		return add(before+item, random.IntN(3000), 1+random.IntN(4), random.IntN(20000))
	}
	add(`{"event_id":"%08x-%04x-4%03x-a%03x-%012x"`,
		random.Uint32(), random.IntN(1<<16), random.IntN(1<<12), random.IntN(1<<12), random.Int64N(1<<48))
	add(`,"type":"order.%s"`, pick("created", "paid", "shipped"))
	add(`,"occurred_at":"2026-01-15T10:%02d:%02d.%03dZ"`, i/60000%60, i/1000%60, i%1000)
	add(`,"customer":{"id":%d,"country":"%s","tier":"%s"}`,
		random.IntN(1e6), pick("DE", "US", "FR", "JP"), pick("gold", "free"))
	add(`,"source":"checkout-service"`)
	add(`,"schema_version":3`)
	if addItem(`,"items":[`) {
		for addItem(",") {
		}
		b = append(b, ']')
	}
	for len(b) < size-1 {
		b = append(b, ' ')
	}
	return append(b, '}')
}

// Keys is a kind of keys. The zero value means none.
type Keys string

// The kinds of keys.
const (
	Customers Keys = "customers" // 10,000 keys, formatted for each record as an application does
	Numbers   Keys = "numbers"   // 65,536 keys of eight bytes, made in advance
)

const (
	customers      = 10_000
	customerPrefix = "customer-"
)

// source returns a function that gives the key of record i.
func (k Keys) source() func(i int) []byte {
	switch k {
	case Customers:
		return func(i int) []byte { return strconv.AppendInt([]byte(customerPrefix), int64(i)*7919%customers, 10) }
	case Numbers:
		keys := make([][]byte, 1<<16)
		for i := range keys {
			keys[i] = binary.BigEndian.AppendUint64(nil, uint64(i)*0x9E3779B97F4A7C15)
		}
		return func(i int) []byte { return keys[i&(1<<16-1)] }
	}
	return func(int) []byte { return nil }
}

// customerOf returns the number in a key of Customers.
func customerOf(key []byte) (n int) {
	for _, digit := range key[len(customerPrefix):] {
		n = 10*n + int(digit-'0')
	}
	return n
}
