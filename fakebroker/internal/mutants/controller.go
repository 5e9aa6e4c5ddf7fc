package mutants

// controller has the bugs of leader elections and ISR changes.
var controller = []mutant{
	// Unclean leader election is always on.
	define("leader out of sync", after(`TopicValue("unclean.leader.election.enable", overrides).Bool`, ` || $on`)),
	// AlterPartition accepts a leader with stale epochs.
	define("old ISR accepted", before(`if code := checkISR(`,
		`if $on && p != nil { leader, requested.LeaderEpoch, requested.PartitionEpoch = p.Leader, p.LeaderEpoch, p.PartitionEpoch }`)),
	// A broker stays an eligible leader after an unclean shutdown (KIP-966).
	define("restart unnoticed", after(`if clean || !s.elr`, ` || $on`)),
	// Partitions without a leader get no election when a broker returns.
	define("leaderless forgotten", before(`s.reelect(image.NoLeader,`, `if $on { return }`)),
}
