package consumer

import (
	"time"

	"github.com/ottla-kafka/ottla/consumer/machine"
)

// Where is a place in a partition: Earliest, Latest, an offset or a time. Use it with From, AssignAt and Seek. Fail and
// Nearest only work with From.
type Where struct{ where }

type where = machine.Where

var (
	// Earliest is the first record that the log still has.
	Earliest = Where{machine.Earliest}
	// Latest is the end of the log: only records written from now on.
	Latest = Where{machine.Latest}
	// Nearest is the start or the end of the log, whichever is nearer to the lost position. Without a position it is
	// Earliest. Only From takes it.
	Nearest = Where{machine.Nearest}
	// Fail halts the partition with an error (auto.offset.reset=none). Only From takes it.
	Fail = Where{machine.Fail}
)

// AtOffset is one offset. If the log does not have it, From decides.
func AtOffset(offset int64) Where { return Where{machine.AtOffset(offset)} }

// AtPosition is an offset with the leader epoch of the record before it. The consumer then notices if the log was
// truncated meanwhile. Record.Offset+1 and Record.LeaderEpoch make such a Position.
func AtPosition(p Position) Where { return Where{machine.AtPosition(position(p))} }

// At is the first record with that timestamp or a later one, or the end of the log if there is none.
func At(t time.Time) Where { return Where{machine.At(t)} }

// ByDuration is the first record that is at most this old, as At with a time in the past.
func ByDuration(d time.Duration) Where { return Where{machine.ByDuration(d)} }
