//go:build !before_v0.3.0

package streams

import "github.com/ottla-kafka/ottla/txn/stream"

func init() {
	grace = stream.Grace
	anyOrder = (*table).AnyOrder
}
