package txn

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/consumer"
)

// inputRanges has the offsets of the records that one transaction of a pipe has read. A broker's rejection names only the
// output, and an operator needs the input to skip it.
type inputRanges struct {
	ranges map[consumer.TopicPartition]*offsetRange
	last   *offsetRange // records come in runs of one partition, so most need no lookup
}

type offsetRange struct {
	consumer.TopicPartition
	first, last int64
}

func (x *inputRanges) add(rs []consumer.Record) {
	for i := range rs {
		r := &rs[i]
		if x.last == nil || x.last.TopicPartition != r.TopicPartition() {
			x.last = x.rangeOf(r)
		}
		x.last.first = min(x.last.first, r.Offset)
		x.last.last = max(x.last.last, r.Offset)
	}
}

func (x *inputRanges) rangeOf(r *consumer.Record) *offsetRange {
	if x.ranges == nil {
		x.ranges = map[consumer.TopicPartition]*offsetRange{}
	}
	tp := r.TopicPartition()
	if x.ranges[tp] == nil {
		x.ranges[tp] = &offsetRange{tp, r.Offset, r.Offset}
	}
	return x.ranges[tp]
}

// String returns a text such as "orders-0 offsets 5 to 9, orders-1 offset 3".
func (x *inputRanges) String() string {
	var texts []string
	for _, tp := range slices.SortedFunc(maps.Keys(x.ranges), consumer.TopicPartition.Compare) {
		if r := x.ranges[tp]; r.first == r.last {
			texts = append(texts, fmt.Sprintf("%s offset %d", tp, r.first))
		} else {
			texts = append(texts, fmt.Sprintf("%s offsets %d to %d", tp, r.first, r.last))
		}
	}
	return strings.Join(texts, ", ")
}

// withHint adds a hint to an error. An *Error keeps its type, which programs may assert.
func withHint(err error, hint string) error {
	e, plain := err.(*Error)
	if !plain {
		return fmt.Errorf("%w; %s", err, hint)
	}
	hinted := *e
	hinted.Hint = strings.TrimPrefix(e.Hint+"; "+hint, "; ")
	return &hinted
}
