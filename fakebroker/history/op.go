package history

import (
	"fmt"
	"strings"
	"time"
)

// Kind is the kind of an operation.
type Kind uint8

// The kinds of operations.
const (
	KindSend          Kind = iota // a record was sent
	KindBegin                     // a transaction began
	KindCommit                    // a transaction was committed
	KindAbort                     // a transaction was aborted
	KindPoll                      // a consumer returned records
	KindProcessed                 // a group processed a record
	KindCommitOffsets             // a group committed offsets
	KindFetchOffsets              // a process read the committed offsets of a group
	KindResetOffsets              // the offsets of a group were reset on purpose
	KindAssigned                  // a process got partitions
	KindRevoked                   // a process gave partitions back
	KindLost                      // a process learned that others own its partitions now
	KindMoved                     // a process moved its own position, by a seek for example
	KindCrashed                   // a process was killed
)

var kindNames = [...]string{"send", "begin", "commit", "abort", "poll", "processed", "commit offsets", "fetch offsets", "reset offsets",
	"assigned", "revoked", "lost", "moved", "crashed"}

// String returns the kind in words.
func (k Kind) String() string { return kindNames[k] }

// Outcome says how an operation ended.
type Outcome uint8

// The outcomes of an operation. Use OutcomeFail only if it is certain that the operation had no effect and never will.
const (
	OutcomePending Outcome = iota // running, or the process never learned it
	OutcomeOK                     // it succeeded
	OutcomeFail                   // it certainly failed
	OutcomeInfo                   // unknown
)

var outcomeNames = [...]string{"pending", "ok", "fail", "info"}

// String returns the outcome in one word.
func (o Outcome) String() string { return outcomeNames[o] }

// TopicPartition names one partition.
type TopicPartition struct {
	Topic     string
	Partition int32
}

// String returns topic-partition.
func (tp TopicPartition) String() string { return fmt.Sprintf("%s-%d", tp.Topic, tp.Partition) }

// Unknown stands for an offset or partition that is not known.
const Unknown = -1

// Read is one record that a consumer returned.
type Read struct {
	TopicPartition
	Offset int64
	Value  string
}

// Offset is an offset in a partition.
type Offset struct {
	TopicPartition
	Offset int64
}

// Op is one operation in the log. Its Kind determines which fields are set.
type Op struct {
	Index              int // its number in the log
	Process            string
	Kind               Kind
	Outcome            Outcome
	Invoked, Completed time.Time
	Txn                int // the number of its transaction; 0 outside of transactions
	Group              string
	// These are for Send and Processed. Partition and Offset of a Send without an acknowledgement are Unknown.
	Topic     string
	Partition int32
	Offset    int64
	Value     string
	Level     Level    // for Poll
	Reads     []Read   // for Poll
	Offsets   []Offset // for kinds with several partitions
	Err       string   // the error of a failed or unknown outcome

	// The log's own clock counts invocations and completions, so that two of the same instant have an order.
	invoked, completed int
}

func (o *Op) tp() TopicPartition { return TopicPartition{o.Topic, o.Partition} }

// String returns the operation in one line.
func (o Op) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%4d %s %s %s", o.Index, o.Invoked.Format("15:04:05.000"), o.Process, o.Kind)
	if o.Txn != 0 {
		fmt.Fprintf(&b, " T%d", o.Txn)
	}
	if o.Group != "" {
		fmt.Fprintf(&b, " group %s", o.Group)
	}
	switch o.Kind {
	case KindSend, KindProcessed:
		fmt.Fprintf(&b, " %s", o.tp().at(o.Offset))
		if o.Kind == KindSend {
			fmt.Fprintf(&b, " %q", o.Value)
		}
	case KindPoll:
		fmt.Fprintf(&b, " %s", o.Level)
		for i, r := range o.Reads {
			if i == 8 {
				fmt.Fprintf(&b, " and %d more", len(o.Reads)-i)
				break
			}
			fmt.Fprintf(&b, " %s=%q", r.at(r.Offset), r.Value)
		}
	default:
		for i, p := range o.Offsets {
			if i == 8 {
				fmt.Fprintf(&b, " and %d more", len(o.Offsets)-i)
				break
			}
			fmt.Fprintf(&b, " %s", p.at(p.Offset))
		}
	}
	writes := o.Kind == KindCommit || o.Kind == KindAbort || o.Kind == KindSend
	if o.Outcome != OutcomeOK || writes {
		fmt.Fprintf(&b, " %s", o.Outcome)
	}
	if o.Err != "" {
		fmt.Fprintf(&b, " (%s)", o.Err)
	}
	return b.String()
}

// at returns topic-partition@offset, without what is not known.
func (tp TopicPartition) at(offset int64) string {
	switch {
	case tp.Partition < 0:
		return tp.Topic
	case offset < 0:
		return tp.String()
	}
	return fmt.Sprintf("%s@%d", tp, offset)
}
