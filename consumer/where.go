package consumer

import (
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/machine"
)

// Where is a position in a partition: [Earliest], [Latest], an offset or a time. Use it with [From], [AssignAt] and
// [Consumer.Seek]. [Fail] and [Nearest] work only with From.
type Where struct{ where }

type where = machine.Where

var (
	// Earliest is the first record that the log still has.
	Earliest = Where{machine.Earliest}
	// Latest is the end of the log: only records written from now on.
	Latest = Where{machine.Latest}
	// Nearest resets a position that is out of range to the nearer end of the log: to Earliest if the position is too
	// low, and to Latest if it is too high. Without a committed offset, it means Earliest. It is valid only with From.
	Nearest = Where{machine.Nearest}
	// Fail reports an error if a partition has no committed offset, or its position is out of range
	// (auto.offset.reset=none). The partition is then not read until you call Seek. It is valid only with From.
	Fail = Where{machine.Fail}
)

// AtOffset returns the position of an offset. If the log no longer has it, the consumer continues with the oldest
// record. If it is beyond the end of the log, the consumer continues where [From] says.
func AtOffset(offset int64) Where { return Where{machine.AtOffset(offset)} }

// AtPosition is like [AtOffset], but includes the leader epoch of the previous record. The consumer can then detect
// whether the log was truncated in the meantime. To continue after a record, build the [Position] from Record.Offset+1
// and [Record.LeaderEpoch].
func AtPosition(p Position) Where { return Where{machine.AtPosition(position(p))} }

// At returns the position of the first record whose timestamp is t or later, or the end of the log if there is none.
func At(t time.Time) Where { return Where{machine.At(t)} }

// ByDuration returns the position of the first record that is at most d old. It is like calling [At] with the current
// time minus d.
func ByDuration(d time.Duration) Where { return Where{machine.ByDuration(d)} }
