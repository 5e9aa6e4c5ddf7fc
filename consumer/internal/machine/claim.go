package machine

// ClaimState is the state of a claim, which is one partition for as long as a group member owns it.
//
//	             assigned
//	(none) ────────────────▶ Starting ──Resolved──▶ Reading
//	                            │ Revoking             │ Revoking: stop reading, finish the records in progress
//	                            ▼                      ▼
//	                        Releasing ◀──Drained── Draining
//	                            │                      │ Overdue: end the handlers' contexts
//	                            │ ◀────────────────────┘
//	                            │ Released: the application's callback has returned
//	                            ▼
//	                        Committing ──Committed──▶ Ended    the group may assign it to another member
//	any but Ended ──────────── Lost ────────────────▶ Ended    nothing can be committed any more
//
// This order keeps a rebalance from losing or repeating records. No record is delivered after Revoking. Delivered
// records finish before the commit. The commit finishes before the group learns that the partition is free.
type ClaimState uint8

// The states of a claim.
const (
	ClaimStarting   ClaimState = iota // the start offset is being looked up; nothing is fetched
	ClaimReading                      // records are fetched and delivered
	ClaimDraining                     // no more are delivered; those in progress may finish
	ClaimReleasing                    // the application's OnRevoked is running
	ClaimCommitting                   // the processed position is being committed
	ClaimEnded                        // revoked or lost
	claimStates
)

// String is the state's name.
func (s ClaimState) String() string {
	return [...]string{"starting", "reading", "draining", "releasing", "committing", "ended"}[s]
}

// ClaimEvent is what happens to a claim.
type ClaimEvent uint8

// The events of a claim.
const (
	ClaimResolved  ClaimEvent = iota // the start offset is known
	ClaimRevoking                    // the group revokes the partition, or the consumer closes
	ClaimDrained                     // no record is in progress any more
	ClaimOverdue                     // the drain has timed out
	ClaimReleased                    // the application's callback has returned
	ClaimCommitted                   // the final commit has succeeded or failed
	ClaimLost                        // the member no longer owns the partition
	claimEvents
)

// String is the event's name.
func (e ClaimEvent) String() string {
	return [...]string{"resolved", "revoking", "drained", "overdue", "released", "committed", "lost"}[e]
}

// ClaimEffects lists what the driver must do after a step, in this order. The new state alone says when to wait, to
// call OnRevoked, and to release the partition.
type ClaimEffects struct {
	Read    bool // start fetching at the offset that was found
	Stop    bool // stop fetching and delivering
	Abandon bool // end the contexts of records in progress, and ignore their results
	Commit  bool // commit the processed position, then step ClaimCommitted
	Report  bool // call the application's OnLost
}

type claimStep struct {
	next ClaimState
	eff  ClaimEffects
}

// claimTable has the transitions of a claim. An event without an entry has come too late, and changes nothing.
var claimTable = map[ClaimState]map[ClaimEvent]claimStep{
	ClaimStarting: {
		ClaimResolved: {ClaimReading, ClaimEffects{Read: true}},
		ClaimRevoking: {ClaimReleasing, ClaimEffects{}},
		ClaimLost:     {ClaimEnded, ClaimEffects{Abandon: true, Report: true}},
	},
	ClaimReading: {
		ClaimRevoking: {ClaimDraining, ClaimEffects{Stop: true}},
		ClaimLost:     {ClaimEnded, ClaimEffects{Stop: true, Abandon: true, Report: true}},
	},
	ClaimDraining: {
		ClaimDrained: {ClaimReleasing, ClaimEffects{}},
		ClaimOverdue: {ClaimReleasing, ClaimEffects{Abandon: true}},
		ClaimLost:    {ClaimEnded, ClaimEffects{Abandon: true, Report: true}},
	},
	ClaimReleasing: {
		ClaimReleased: {ClaimCommitting, ClaimEffects{Commit: true}},
		ClaimLost:     {ClaimEnded, ClaimEffects{Abandon: true, Report: true}},
	},
	ClaimCommitting: {
		ClaimCommitted: {ClaimEnded, ClaimEffects{Abandon: true}},
		ClaimLost:      {ClaimEnded, ClaimEffects{Abandon: true, Report: true}},
	},
}

// Claim is the state machine that orders the steps of a revocation. The zero value is a newly assigned partition.
type Claim struct{ state ClaimState }

// State returns the current state.
func (c *Claim) State() ClaimState { return c.state }

// Step applies an event. One that does not apply to the current state has no effects.
func (c *Claim) Step(ev ClaimEvent) ClaimEffects {
	s, ok := claimTable[c.state][ev]
	if !ok {
		return ClaimEffects{}
	}
	c.state = s.next
	return s.eff
}
