package machine

// Effects are what a Partition wants to be done, in the order of the fields. The zero value is nothing.
type Effects struct {
	// EpochBegan: Log.AssignEpochStart with the new leader epoch, before anything is appended or a follower is answered.
	EpochBegan bool
	// Watermark is not 0 if the high watermark moves: Log.SetHighWatermark, then everything that waits for an offset of this
	// partition looks whether it is there: fetches, producers with acks=all, coordinators. LogEnd means all there is.
	Watermark int64
	// Recheck has everything that waits for this partition look again, for another reason than the watermark: a new leader
	// epoch, a failed disk, a follower that has deleted records.
	Recheck bool
	// Alter goes to the controller as AlterPartition, again and again until there is an answer, which comes back by Altered.
	Alter *Alteration
	// Note is a line for the broker's log.
	Note string
	// Notable says that an operator should see the Note at the default level.
	Notable bool
}

// LogEnd is Effects.Watermark of a leader without followers: the log knows where that is, also if it is not open.
const LogEnd int64 = 1<<63 - 1
