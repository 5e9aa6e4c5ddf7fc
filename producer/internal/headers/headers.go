//go:build !purego

package headers

import (
	"unsafe"

	"github.com/ottla-kafka/ottla/wire/record"
)

// Wire converts headers without a copy.
func Wire[H Header](list []H) []record.Header {
	return *(*[]record.Header)(unsafe.Pointer(&list))
}

var _ = Wire[record.Header] // stops compiling if record.Header gets other fields
