package memory

import "math"

// State is a snapshot of one consumer.
type State struct {
	Use
	MaxBytes, MinBytes int64 // of one fetch
	Ahead              int64 // the limit of Fetched
	Fetched            int64 // responses, open batches, and the keys and values that wait for handlers

	Demand  Demand
	Busy    bool // records wait for a free handler
	HasWork bool // a pump can continue without another fetch
	Idle    bool // the application has run out of records

	Several   bool // the consumer reads more than one topic
	TookTurns bool // Decision.TakesTurns of the last plan
	StandsIn  bool // a fetch has gone as a small one, because the client's budget still has no room for a usual one
	// FirstFetchDue says that one of several topics has a backlog, has had no records yet, and that Topics.Serves it.
	// That is costly to find out, and matters only while the consumer takes turns.
	FirstFetchDue bool
}

// A Decision says what a consumer may fetch and decode. Topics.MayFetch and Topics.MayDecode apply it to one partition.
type Decision struct {
	// TakesTurns says that backlogs wait at the brokers until there is Room for a Turn.
	TakesTurns bool
	// Room is how many bytes of backlogs may be fetched. Turn is the least that is worth a fetch.
	Room, Turn int64
	// OnlySmall says that the next plan has only small fetches, of the topics that run out. A broker has one fetch at a
	// time, so while a usual fetch waited for memory, no topic would get records from that broker.
	OnlySmall bool
	// FirstFetch says that even short backlogs wait for the first fetch of another topic. Otherwise the partitions of one
	// topic would fill the budget at each start.
	FirstFetch bool
	// Planned says what happens to the usual fetches of the last plan that are not sent yet.
	Planned Admission

	// Pressure says how much the reader has to save.
	Pressure Pressure
	// DecompressAhead is how many bytes of batches may be decompressed ahead of the reader. DecompressNow is how many the
	// budget can still take.
	DecompressAhead, DecompressNow int64
}

// An Admission says whether planned fetches are sent.
type Admission uint8

// The values of Admission.
const (
	Park   Admission = iota // they wait until the application has caught up
	Send                    // they go now
	Replan                  // they would keep a topic from its small fetch, so the next plan makes small ones of them
)

// Decide returns what may be fetched and decoded in a state.
func Decide(s State) (d Decision) {
	d.Turn = max(s.MaxBytes/4, min(s.MinBytes, s.MaxBytes), 1) // a broker would hold a fetch below fetch.min.bytes
	// A program that has lowered fetch.max.bytes has little memory, so that limits the decompression too.
	d.DecompressAhead, d.DecompressNow = s.Ahead/2, math.MaxInt64
	if s.Budget > 0 {
		if s.Fetched < s.Ahead || !s.budgetLimitsAhead() {
			d.Room = s.Room(d.Turn)
		}
		d.TakesTurns = s.HasWork && d.Room < 2*s.MaxBytes // that much can be in flight
		d.FirstFetch = d.TakesTurns && s.FirstFetchDue

		if s.Demand == Saturated {
			d.Pressure = s.Pressure()
		}
		// Those batches only save time, so they leave the last eighth of the budget to small lags.
		d.DecompressAhead, d.DecompressNow = min(s.Ahead/2, s.sixteenths(1)), s.sixteenths(14)-s.Client
		if d.Pressure != None {
			d.DecompressNow = 0
		}
	}
	d.OnlySmall = d.FirstFetch || s.fetchesWouldWait(d.TakesTurns)

	// Paused partitions and stuck handlers may hold all fetched bytes, so an idle application gets its fetch anyway.
	// While the budget sets the turns, their end sees to that.
	idleGoes := s.Idle && !(s.TookTurns && s.budgetLimitsAhead())
	if s.fetchesWouldWait(s.TookTurns) {
		d.Planned = Replan
	} else if idleGoes || s.hasRoomAhead(s.TookTurns) {
		d.Planned = Send
	}
	return d
}

// MissedTurn reports whether a fetch that waits for so many bytes of the budget should go as a small one. It was planned
// as a turn, but the room has gone meanwhile. Its broker has one fetch at a time, so the small lags there would wait too.
func MissedTurn(s State, bytes int64) bool {
	d := Decide(s)
	return d.TakesTurns && d.Room < d.Turn && bytes >= d.Turn && !s.Full()
}

// budgetLimitsAhead reports whether the budget, and not fetch.max.bytes, says how far the consumer fetches ahead.
func (s *State) budgetLimitsAhead() bool { return s.Ahead/2 >= s.Budget/4 }

// hasRoomAhead reports whether a fetch may be sent although the application has work. Above the limit, a plan with turns
// has no backlogs, so its fetches may use the reserve for small lags.
func (s *State) hasRoomAhead(takesTurns bool) bool {
	return s.Fetched < s.Ahead || (takesTurns && s.budgetLimitsAhead() && !s.Full())
}

// fetchesWouldWait reports whether a usual fetch would keep a topic from its small one. The records of a loop wait for
// each other in any case, and a single topic gets a fetch as soon as the application is idle.
func (s *State) fetchesWouldWait(takesTurns bool) bool {
	return s.StandsIn || (s.Several && s.Busy && !s.hasRoomAhead(takesTurns))
}

// Partition is a snapshot of one partition.
type Partition struct {
	Stock
	Unread      int64 // records that the reader has not got to
	RecordBytes int64 // their mean size; zero if the topic has brought no batch yet, so that they count as small
	Topic       Topic
}

func (s Topics) hasSmallLag(p Partition) bool {
	return s.IsSmall(p.Unread+p.Unfinished, p.RecordBytes, s.Partitions)
}

// MayFetch reports whether a partition is fetched without waiting for a turn, under TakesTurns or OnlySmall.
func (s Topics) MayFetch(d Decision, p Partition) bool {
	if !d.OnlySmall {
		return s.hasSmallLag(p) || (s.several() && s.Serves(p.Topic))
	}
	goesNow := !d.FirstFetch || p.Unread == 0
	return s.Serves(p.Topic) || (goesNow && s.ServesSmallLags(p.Topic) && s.hasSmallLag(p))
}

// MayDecode reports whether the reader continues with a partition. inBatch says that the next records are decompressed
// already, so that only reading on will free their batch. p.Topic counts only what is decoded.
func (s Topics) MayDecode(under Pressure, p Partition, inBatch bool) bool {
	switch {
	case under == None, under == Tight && p.RunsOut(), under == Short && inBatch && p.low():
		return true
	case s.several() && s.Serves(p.Topic) && !s.awaitsRivals(p.Topic):
		return true
	}
	return p.RunsOut() && s.hasSmallLag(p)
}
