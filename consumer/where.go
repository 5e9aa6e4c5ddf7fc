package consumer

import (
	"time"

	"github.com/ottla-kafka/ottla/consumer/machine"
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
	// Nearest is the start or the end of the log, whichever is nearer to the position that is out of range. If there is
	// no position yet, it means Earliest. It is valid only with From.
	Nearest = Where{machine.Nearest}
	// Fail halts the partition with an error (auto.offset.reset=none). It is valid only with From.
	Fail = Where{machine.Fail}
)

// AtOffset returns the position of an offset. If that offset is not in the log, the consumer continues where [From]
// says.
func AtOffset(offset int64) Where { return Where{machine.AtOffset(offset)} }

// AtPosition is like [AtOffset], but includes the leader epoch of the previous record. The consumer can then detect
// whether the log was truncated in the meantime. To continue after a record, build the [Position] from Record.Offset+1
// and [Record.LeaderEpoch].
func AtPosition(p Position) Where { return Where{machine.AtPosition(position(p))} }

// At returns the position of the first record whose timestamp is t or later, or the end of the log if there is none.
func At(t time.Time) Where { return Where{machine.At(t)} }

// ByDuration returns the position of the first record that is at most d old. It is like [At] with a time d in the past.
func ByDuration(d time.Duration) Where { return Where{machine.ByDuration(d)} }
