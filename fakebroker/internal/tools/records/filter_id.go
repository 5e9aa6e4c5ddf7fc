package records

import (
	"bytes"
	"encoding/hex"
	"strings"
)

// minIDBytes is the size of a span id. Fewer bytes would match by chance.
const minIDBytes = 8

// binaryID returns the bytes of a word such as a trace id or a UUID, or nil. The word is in lower case. It needs a
// letter: 0000000000000001 is more likely the number of an order, and 'copy --filter' must not take other records for it.
func binaryID(word string) []byte {
	id, err := hex.DecodeString(strings.ReplaceAll(word, "-", ""))
	if err != nil || len(id) < minIDBytes || !strings.ContainsAny(word, "abcdef") {
		return nil
	}
	return id
}

// hasBytes reports whether the record's own bytes have an id, which may be nil.
func (d *Data) hasBytes(id []byte) bool {
	switch {
	case id == nil:
		return false
	case d.decoded:
		return bytes.Contains(d.encoded, id)
	case d.Format == Hex:
		return bytes.Contains(d.raw, id)
	}
	return strings.Contains(d.Text, string(id)) // random bytes may happen to be text
}
