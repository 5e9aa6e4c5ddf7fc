package record

import "iter"

// Header is a header of a record: a name and a value. A nil value is null. A record may have several headers of the same name.
type Header struct {
	Key   string
	Value []byte
}

// Headers are the headers of a record that was read. They are decoded only when you look at them, so they cost nothing otherwise.
// The zero value has no headers. The bytes point into the batch, or into the buffer with the decompressed records. No method can
// fail, because the Iterator has checked the bytes.
type Headers struct {
	raw   []byte // key length, key, value length, value; Count times
	count int32
}

// Len returns the number of headers.
func (h Headers) Len() int { return int(h.count) }

// All yields the name and the value of each header in order. Names are copied; values point into the batch.
func (h Headers) All() iter.Seq2[string, []byte] {
	return func(yield func(string, []byte) bool) {
		i := 0
		for range h.count {
			var key, value []byte
			key, value, i = nextHeader(h.raw, i)
			if i < 0 || !yield(string(key), value) {
				return
			}
		}
	}
}

// Last returns the value of the last header with that name. In Kafka the last one counts (Headers.lastHeader).
func (h Headers) Last(name string) (value []byte, ok bool) {
	i := 0
	for range h.count {
		var k, v []byte
		k, v, i = nextHeader(h.raw, i)
		if i < 0 {
			break
		}
		if string(k) == name {
			value, ok = v, true
		}
	}
	return value, ok
}

// AppendTo decodes all headers and appends them to dst.
func (h Headers) AppendTo(dst []Header) []Header { return h.AppendLike(dst, nil) }

// AppendLike is AppendTo, but takes the names from like if they are the same there, which saves memory. Records of a topic
// usually have the same headers, so pass those of the record before. like may use the same memory as dst.
func (h Headers) AppendLike(dst, like []Header) []Header {
	i := 0
	for n := range int(h.count) {
		var key, value []byte
		key, value, i = nextHeader(h.raw, i)
		if i < 0 {
			break
		}
		if n < len(like) && like[n].Key == string(key) {
			dst = append(dst, Header{Key: like[n].Key, Value: value})
		} else {
			dst = append(dst, Header{Key: string(key), Value: value})
		}
	}
	return dst
}

// nextHeader decodes the header at raw[i:]. next is the index after it, or -1 if it is malformed.
func nextHeader(raw []byte, i int) (key, value []byte, next int) {
	// Most names and values have fewer than 64 bytes. Their lengths are then one byte each, whose lowest bit is the sign.
	if i < len(raw) && raw[i]&0x81 == 0 {
		if k := i + 1 + int(raw[i]>>1); k < len(raw) && raw[k]&0x81 == 0 {
			if end := k + 1 + int(raw[k]>>1); end <= len(raw) {
				return raw[i+1 : k : k], raw[k+1 : end : end], end
			}
		}
	}

	n, i := readVarint(raw, i)
	if i < 0 || n < 0 || int(n) > len(raw)-i {
		return nil, nil, -1
	}
	key = raw[i : i+int(n) : i+int(n)]
	i += int(n)
	n, i = readVarint(raw, i)
	if i < 0 || int(n) > len(raw)-i {
		return nil, nil, -1
	}
	if n < 0 { // Kafka takes every negative length for null
		return key, nil, i
	}
	return key, raw[i : i+int(n) : i+int(n)], i + int(n)
}
