package streams

import (
	"context"
	"errors"
	"log/slog"
	"regexp"
	"strconv"
	"time"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker/interop/releases/internal/draw"
	"github.com/ottla-kafka/ottla/txn/stream"
)

const (
	checkedTap = "checked"
	maxSkips   = 4 // then the operator gives up
)

// badRecord is an additional record in the main input, which ends Run. The operator then skips it, as the manual of the
// command says in "To skip one record". The model does not have it.
type badRecord struct {
	unusable bool // it cannot be decoded; otherwise a function refuses it
	shift    bool // the operator uses --shift-by 1, and not --to-offset
	good     []row
	skips    int
}

// drawBadRecord returns nil in most scenarios.
func drawBadRecord() *badRecord {
	if !draw.Chance("bad", 0.2) {
		return nil
	}
	b := &badRecord{unusable: draw.Chance("bad.undecodable", 0.4), shift: draw.Chance("bad.shift", 0.25)}
	fault, flag := "is refused by Check", "--to-offset"
	if b.unusable {
		fault = "cannot be decoded"
	}
	if b.shift {
		flag = "--shift-by 1"
	}
	draw.Say("One record of in0 %s. When Run has ended, the operator skips it with %s.", fault, flag)
	return b
}

// event returns the bad record. It has the key, the producer and the times of a good one, which is another in each
// rerun.
func (b *badRecord) event(main *input) event {
	place := time.Duration(draw.Even("bad.place", 0.5) * float64(time.Second)) // a second stands for the whole input
	place = min(draw.Vary("bad.place", place), time.Second)
	e := main.events[int(place.Seconds()*float64(len(main.events)-1))]
	v := e.of
	v.ID = -1
	v.Stamp = e.time.Milliseconds()
	v.Bad = true
	e.value = &v
	e.unusable = b.unusable
	return e
}

// check adds the function that refuses the bad record, and taps the good ones that pass it.
func (b *badRecord) check(f flow) flow {
	b.good = withoutNulls(f.rows)
	return f.thenSame("Check", f.rows, func(_ *stream.App, n node) *values {
		checked := stream.Map(n.values, func(r record, emit func(value)) error {
			if r.Value.Bad {
				return errors.New("the record is bad")
			}
			if !r.Null {
				emit(r.Value)
			}
			return nil
		})
		tap(checked, checkedTap)
		return n.values // with its tombstones, which Map cannot send
	})
}

// damage counts the good records that have not passed the check, and those that have passed it again.
func (b *badRecord) damage(t taps) (lost, repeated int) {
	passes := map[int]int{}
	for _, r := range t[checkedTap] {
		passes[r.value.ID]++
	}
	for _, r := range b.good {
		lost += max(0, 1-passes[r.value.ID])
		repeated += max(0, passes[r.value.ID]-1)
	}
	return lost, repeated
}

// namedOffset finds the record in the error of a function, as the operator does.
var namedOffset = regexp.MustCompile(`the record at offset (\d+) of (\S+)-(\d+)`)

// failedRecord returns the record that an error of Run names.
func failedRecord(failure error) (partition admin.TopicPartition, offset int64, ok bool) {
	if decode, ok := errors.AsType[*consumer.DecodeError](failure); ok {
		return decode.Record.TopicPartition(), decode.Record.Offset, true
	}
	words := namedOffset.FindStringSubmatch(failure.Error())
	if words == nil {
		return partition, 0, false
	}
	partition = admin.TopicPartition{Topic: words[2], Partition: int32(must(strconv.Atoi(words[3])))}
	return partition, must(strconv.ParseInt(words[1], 10, 64)), true
}

func (r *run) maySkip(failure error) bool {
	_, _, named := failedRecord(failure)
	return named && r.bad != nil && r.bad.skips < maxSkips
}

// skip follows the manual after Run has ended with an error that names a record.
func (r *run) skip(failure error) {
	partition, offset, _ := failedRecord(failure)
	to := admin.AtOffset(offset + 1)
	if r.bad.shift {
		to = admin.ShiftBy(1)
	}

	r.bad.skips++
	r.stopAll()
	r.awaitEmptyGroup()
	plan, err := r.admin.ResetGroupOffsets(context.Background(), appName, to, partition)
	slog.Info("the operator skips a record", "offset", offset, "plan", plan.String(), "error", err)
	r.startAll()
}
