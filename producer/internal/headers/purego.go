//go:build purego

package headers

import "github.com/ottla-kafka/ottla/wire/record"

// Wire converts headers. It copies the list, but not the keys and values.
func Wire[H Header](list []H) []record.Header {
	out := make([]record.Header, len(list))
	for i, h := range list {
		out[i] = record.Header(h)
	}
	return out
}
