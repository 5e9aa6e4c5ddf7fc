package commits

import (
	"errors"
	"math"

	"github.com/ottla-kafka/ottla/client/seam/aside"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// allLists limits the lists of one commit. That has to fit into one batch of the offsets topic, or Kafka refuses all of it.
const allLists = 512 << 10

// ListRoom returns how long the list of one of so many partitions may be. refused is the length of the shortest list that
// the broker has found too large, or zero.
func ListRoom(partitions, refused int) int {
	room := min(aside.MaxText, allLists/max(partitions, 1))
	for refused > 0 && room >= refused {
		room /= 2
	}
	return room
}

// RefusedList returns the length of the offset's list or note, if its commit has failed for its size. Otherwise it returns zero.
func RefusedList(o Offset, err error) int {
	if errors.Is(err, errcode.OffsetMetadataTooLarge) || errors.Is(err, errcode.InvalidCommitOffsetSize) {
		return max(len(listOf(o)), len(NoteIn(o.Metadata)))
	}
	return 0
}

// WithRemainder returns the offset for a position, with all that a transactional list says from there on. It leaves out
// any other list, whose finished records have no output.
func WithRemainder(at Position, list *aside.List) Offset {
	o := OffsetOf(at)
	if list != nil && list.Transactional {
		o.Metadata, _ = list.From(at.Offset).Text(math.MaxInt16) // the protocol's limit, so no stored list is longer
	}
	return o
}

// Shortened returns the offset with a list or note of at most room bytes. Other metadata stays as it is, and so does a
// transactional list.
func Shortened(o Offset, room int) Offset {
	if len(NoteIn(o.Metadata)) > room {
		o.Metadata = ""
	}
	if len(listOf(o)) > room && !aside.IsTransactional(o.Metadata) {
		list, _ := aside.Parse(o.At, o.Metadata) // one that is damaged is dropped
		o.Metadata, _ = list.Text(room)
	}
	return o
}

func listOf(o Offset) string {
	if aside.IsList(o.Metadata) {
		return o.Metadata
	}
	return ""
}
