package mutants

// raft has the bugs of the metadata quorum.
var raft = []mutant{
	// A voter grants a second vote in the same epoch.
	define("raft: votes twice", after(`v := m.election.Voted; v != noVote`, ` && !$on`)),
	// A candidate that lacks committed records gets votes.
	define("raft: votes for a shorter log", before(`if !m.grants(`, `if $on { upToDate = true }`)),
	// A vote is not written to disk.
	define("raft: votes in memory", before(`m.out.Election = &e`, `if $on { e.Voted = noVote }`)),
	// A pre-vote (KIP-996) is recorded as a vote.
	define("raft: takes a pre-vote for a vote",
		replace(`if !r.PreVote && m.election.Voted`, `if (!r.PreVote || $on) && m.election.Voted`)),
	// A candidate does not bump the epoch.
	define("raft: campaigns in an old epoch", after(`Election{m.election.Epoch + 1, NoLeader, m.o.key()}`,
		`; if $on { m.election.Epoch = max(m.election.Epoch-1, 1) }`)),
	// A restarted leader resumes its epoch instead of resigning.
	define("raft: leads on after a restart", before(`case m.election.Leader == me.ID:`,
		`case $on && m.election.Leader == me.ID: m.role, m.tally = Candidate, m.newTally(); m.lead(); return`)),
	// The high watermark needs one copy less than a majority.
	define("raft: a minority commits",
		after(`high := ends[(len(ends)-1)/2]`, `; if $on { high = ends[min((len(ends)+1)/2, len(ends)-1)] }`)),
	// Records of older epochs are committed before one of the leader's own.
	define("raft: commits an old epoch", after(`high <= l.high || high <= l.began`, ` && !$on`)),
	// Observers count towards the majority.
	define("raft: counts observers",
		before(`slices.Sort(ends)`, `if $on { for _, o := range l.observers { ends = append(ends, o.end) } }`)),
	// The leader counts its own copy before it is on disk.
	define("raft: counts what is not written",
		after(`m.spare = batches m.syncVoters()`, `; if $on { m.countOwn() }`)),
	// A follower takes the leader's high watermark even beyond its own log end.
	define("raft: believes the watermark", before(`return min(high, m.log.End)`, `if $on { return high }`)),
	// The leader sends records to a follower whose log has diverged.
	define("raft: ignores divergence", before(`return m.log.compare(h.offset, h.epoch)`,
		`if $on && h.offset >= m.log.Start && h.offset <= m.log.End { return matches, CheckpointID{} }`)),
	// Truncation leaves one record that the leader does not have.
	define("raft: truncates too little", before(`if to < m.high {`, `if $on { to = min(to+1, m.log.End) }`)),
	// A follower's fetch acknowledges records that are not flushed.
	define("raft: fetches unflushed", after(`batches[:end:end], true`, ` && !$on`)),
	// A voter set stays in force although its record was truncated.
	define("raft: keeps voters on a truncation",
		before(`m.log.truncate(to)`, `voters := m.log.Voters`),
		after(`m.log.truncate(to)`, `; if $on { m.log.Voters = voters }`)),
	// The voters change before a record of the leader's epoch is committed.
	define("raft: changes voters before a commit", after(`l, at := m.leading, m.log.latest()`,
		`; if $on { stale := *l; stale.high = m.high; l = &stale }`)),
	// The voters change while the previous change is not committed.
	define("raft: changes voters two at once", after(`case at.Offset >= l.high`, ` && !$on`)),
}
