package machine

import (
	"fmt"
	"slices"
	"time"
)

// State is the state of a session. The tests check that only these transitions occur:
//
//	Uninitialized  -> Initializing    Started
//	Initializing   -> Ready           InitProducerId succeeded
//	Ready          -> InTransaction   Begun
//	Ready          -> Initializing    Checked: transactions become implicit, or an abort left no usable epoch
//	InTransaction  -> Committing      CommitAsked
//	InTransaction  -> Aborting        AbortAsked
//	InTransaction  -> Doomed          a batch failed, or the coordinator refused partitions or offsets
//	Committing     -> InTransaction   CommitRecalled, before EndTxn may have been sent
//	Committing     -> Doomed          as above, or EndTxn refused with TRANSACTION_ABORTABLE
//	Committing     -> Aborting        the same after the caller has left, or AbortAsked before EndTxn may have been sent
//	Committing     -> Ready           EndTxn succeeded, or there was nothing to end
//	Committing     -> Initializing    the same, and another epoch is needed
//	Doomed         -> Aborting        AbortAsked
//	Aborting       -> Ready           EndTxn succeeded, or there was nothing to end
//	Aborting       -> Initializing    the same, and another epoch is needed
//	any but Closed -> Over            fenced, or another fatal error
//	any            -> Closed          Ended
//
// One step causes at most one transition, so intermediate states do not show.
type State uint8

// The states of a session.
const (
	Uninitialized State = iota // not begun
	Initializing               // requesting the producer id, or an epoch bump
	Ready                      // no transaction is open
	InTransaction              // a transaction is open and accepts records
	Committing                 // flushing, then sending EndTxn
	Aborting                   // dropping unsent records, waiting for the rest, then sending EndTxn
	Doomed                     // the transaction can only be aborted; Kafka's name is ABORTABLE_ERROR
	Over                       // the session cannot go on; Kafka's name is FATAL_ERROR
	Closed                     // the application has closed it
	stateCount
)

var stateNames = [stateCount]string{"Uninitialized", "Initializing", "Ready", "InTransaction", "Committing", "Aborting", "Doomed", "Over", "Closed"}

// String is the state's name.
func (s State) String() string {
	if s < stateCount {
		return stateNames[s]
	}
	return fmt.Sprintf("State(%d)", uint8(s))
}

// transitions has the table in the comment of State.
var transitions = [stateCount][]State{
	Uninitialized: {Initializing},
	Initializing:  {Ready},
	Ready:         {InTransaction, Initializing},
	InTransaction: {Committing, Aborting, Doomed},
	Committing:    {InTransaction, Doomed, Aborting, Ready, Initializing},
	Doomed:        {Aborting},
	Aborting:      {Ready, Initializing},
}

// Allowed reports whether State's table of transitions has this one.
func Allowed(from, to State) bool {
	return to == Closed || (to == Over && from != Closed) || slices.Contains(transitions[from], to)
}

// Outcome is what became of a transaction.
type Outcome uint8

// The outcomes of a transaction.
const (
	Open      Outcome = iota // it has not ended
	Committed                // readers see all of it
	Aborted                  // readers see nothing of it, or will
	InDoubt                  // the commit got no response
)

// String is the outcome in a word or two.
func (o Outcome) String() string {
	switch o {
	case Open:
		return "open"
	case Committed:
		return "committed"
	case Aborted:
		return "aborted"
	}
	return "in doubt"
}

// Transition is one change of the state.
type Transition struct {
	From, To   State
	ProducerID int64
	Epoch      int16
	Reason     string // the event that caused it: "Answered"
	At         time.Time
}
