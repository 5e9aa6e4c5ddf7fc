package wire

import (
	"cmp"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"io"
	"strings"
)

// UUID is a topic id, directory id or incarnation id: sixteen bytes, as on the wire.
type UUID [16]byte

// MetadataTopicID is the id of the topic __cluster_metadata (KIP-516). The zero UUID means none.
var MetadataTopicID = UUID{15: 1}

// IsReserved reports whether u is one of the two ids that no user topic has: the zero id and MetadataTopicID.
func (u UUID) IsReserved() bool { return u == UUID{} || u == MetadataTopicID }

// RandomUUID returns a version 4 UUID from the random bytes of r, such as crypto/rand.Reader. Its text never starts
// with a dash, which command lines would take for an option.
func RandomUUID(r io.Reader) (UUID, error) {
	for {
		var u UUID
		if _, err := io.ReadFull(r, u[:]); err != nil {
			return UUID{}, err
		}
		u[6] = u[6]&0x0f | 0x40
		u[8] = u[8]&0x3f | 0x80
		if u.String()[0] != '-' {
			return u, nil
		}
	}
}

// String is Kafka's text form: 22 characters of URL-safe base64 without padding.
func (u UUID) String() string { return base64.RawURLEncoding.EncodeToString(u[:]) }

// IsZero reports whether u is the zero id.
func (u UUID) IsZero() bool { return u == UUID{} }

// Compare orders as Kafka does: two signed 64 bit numbers, the first one first.
func (u UUID) Compare(v UUID) int {
	if c := cmp.Compare(int64(binary.BigEndian.Uint64(u[:8])), int64(binary.BigEndian.Uint64(v[:8]))); c != 0 {
		return c
	}
	return cmp.Compare(int64(binary.BigEndian.Uint64(u[8:])), int64(binary.BigEndian.Uint64(v[8:])))
}

// ParseUUID reads the text form. Like Kafka it is lenient about padding and about spare bits of the last character.
func ParseUUID(s string) (UUID, error) {
	if len(s) > 24 {
		return UUID{}, fmt.Errorf("wire: uuid %q has %d characters, 22 of URL-safe base64 are expected", s, len(s))
	}
	b, err := base64.RawURLEncoding.DecodeString(strings.TrimRight(s, "="))
	if err != nil {
		return UUID{}, fmt.Errorf("wire: uuid %q: %w", s, err)
	}
	if len(b) != len(UUID{}) {
		return UUID{}, fmt.Errorf("wire: uuid %q holds %d bytes, %d are expected", s, len(b), len(UUID{}))
	}
	return UUID(b), nil
}
