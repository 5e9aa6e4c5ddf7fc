package mutants

// txn has the bugs of the fenced commit, which Pipe, Transform and streams share.
var txn = []mutant{
	// The offsets carry no generation, so the coordinator accepts those of a zombie.
	define("transform: commit without generation", before(`if err := tx.sendOffsets(ctx, source);`, `if fenced := source; $on {
		source = func() (string, groupmember.Generation, map[groupmember.TopicPartition]groupmember.Offset, error) {
			group, _, offsets, err := fenced()
			return group, groupmember.Generation{ID: -1}, offsets, err } }`)),
}
