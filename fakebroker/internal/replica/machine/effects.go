package machine

// Effects are the actions that the driver must apply for a Partition, in the order of the fields. The zero value has
// none.
type Effects struct {
	// EpochBegan requires Log.AssignEpochStart with the new leader epoch, before any append or response to a follower.
	EpochBegan bool
	// Watermark is the new high watermark, or 0 if it does not move. The driver calls Log.SetHighWatermark, then wakes
	// the delayed fetches, produces and coordinators of the partition. LogEnd stands for the log end offset.
	Watermark int64
	// Recheck wakes the partition's delayed requests for another reason, such as a new leader epoch, a failed disk or a
	// follower's new log start offset.
	Recheck bool
	// Alter is sent to the controller in an AlterPartition request, and retried until there is a result for Altered.
	Alter *Alteration
	// Note is a line for the broker's log.
	Note string
	// Notable says that an operator should see the Note at the default level.
	Notable bool
}

// LogEnd is the Effects.Watermark of a leader without followers. The log limits it to its end offset, even if it is not
// open yet.
const LogEnd int64 = 1<<63 - 1
