// Package offsets has the OffsetCommit, OffsetFetch and ListOffsets requests that packages groupmember, consumer and
// admin share. It is internal API: programs use those packages instead.
//
// Commit and Fetch make one call of Client.Request, which retries errors of the whole request, such as a coordinator
// that moved. Errors of single partitions are in the result, for the caller to handle; see Again.
package offsets

import (
	"fmt"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// Offset is what a group has committed for a partition, or is to commit.
type Offset struct {
	At       int64     // the next offset to read; -1 when none is committed
	Epoch    int32     // leader epoch of the record before it; -1 when unknown
	Metadata string    // any text
	TopicID  wire.UUID // zero when unknown
}

// lastNamed is the last version of OffsetCommit and OffsetFetch that names topics. Later ones have their ids.
const lastNamed = 9

// errLeftOut is the error of a partition that is in the request but not in the response.
var errLeftOut = fmt.Errorf("%w: the response does not name the partition", client.ErrProtocol)

// outcome converts a partition's error code to an error, or nil.
func outcome(code int16) error { return errcode.FromCode(code).Err() }

// text returns a nullable string, with "" for null.
func text(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}
