package mutants

// Anchors that several mutants of replica share.
const (
	countsInSync = `case f.inSync: return true`
	truncation   = `if w.Offset < c.end {`
)

// replica has the bugs of partition leaders and followers.
var replica = []mutant{
	// The high watermark follows the leader's log end.
	define("replica: commits alone", before(countsInSync, `case $on: return false`)),
	// The high watermark advances with fewer in-sync replicas than min.insync.replicas.
	define("replica: commits below the minimum",
		replace(`if len(p.reg.ISR) < p.minimum() { return }`, `if len(p.reg.ISR) < p.minimum() && !$on { return }`)),
	// The leader does not wait for a replica that the controller may have added to the ISR already.
	define("replica: ignores who joins the ISR", after(countsInSync, `; case $on: return false`)),
	// The leader does not wait for a replica that the controller may still have in the ISR.
	define("replica: shrinks the ISR at once",
		before(countsInSync,
			`case $on && sent != nil && !slices.ContainsFunc(sent.ISR, func(m Member) bool { return m.ID == f.id }): return false`)),
	// The high watermark can move backwards.
	define("replica: lowers the watermark", after(`if high > p.log.HighWatermark()`, ` || $on && high > 0`)),
	// A replica that lacks committed records joins the ISR.
	define("replica: joins below the watermark", after(`case f.end < p.log.HighWatermark()`, ` && !$on`)),
	// A replica joins the ISR without the records from before the leader's epoch, which may be committed.
	define("replica: joins below the epoch's start", after(`case f.end < p.epochStart()`, ` && !$on`)),
	// Every error of AlterPartition is taken as proof that the change was not applied.
	define("replica: gives up a proposal",
		before(`switch a.Code {`, `if $on && a.Code != errcode.None { p.sent = nil }`)),
	// A pending ISR change is dropped when the metadata repeats the same partition epoch.
	define("replica: forgets a proposal", after(`if r.PartitionEpoch > old.PartitionEpoch`, ` || $on`)),
	// The leader trusts follower offsets from before another leader's epoch.
	define("replica: keeps old ends", after(`r.LeaderEpoch <= old.LeaderEpoch+1`, ` || was == Leader && $on`)),
	// Followers may fetch with any leader epoch.
	define("replica: accepts any epoch", after(`claimed == p.reg.LeaderEpoch`, ` || $on`)),
	// Fetches from before a broker's restart still count (KIP-903).
	define("replica: ignores broker epochs",
		after(`f.brokerEpoch == b.Epoch`, ` || $on`),
		after(`else if f != nil && f.fetched`, ` && !$on`),
		after(`b.Epoch > q.BrokerEpoch`, ` && !$on`)),
	// The leader sends records to a follower whose log has diverged.
	define("replica: ignores divergence", after(`if q.LastEpoch >= 0`, ` && !$on`)),
	// The leader counts the log end of a follower that must truncate first.
	define("replica: counts who diverges", after(`a.Code != errcode.None || a.Diverging.Epoch >= 0`, ` && !$on`)),
	// A produce with acks=all succeeds before the in-sync replicas have the records.
	define("replica: acknowledges at once", after(`case p.log.HighWatermark() < end`, ` && !$on`)),
	// A new follower truncates to its own high watermark, as Kafka did before KIP-101.
	define("replica: truncates at the watermark", after(`f.touch(c) c.readLogEnd()`,
		`; if high := p.Log.HighWatermark(); $on && high < c.end {
			f.write(Write{Key: c.Key, LeaderEpoch: c.LeaderEpoch, Truncation: TruncateTo, Offset: high, LogStart: -1, Watermark: -1}) }`)),
	// Truncation leaves one record that the leader does not have.
	define("replica: truncates too little",
		after(`to = min(c.end, mine.EndOffset) }`, `; if $on { to = min(to+1, c.end) }`)),
	// A diverged follower does not truncate, and fetches from its own log end.
	define("replica: truncates nothing", before(truncation, `if $on { c.lastEpoch = -1; return }`)),
	// A diverged follower takes the leader's high watermark before it truncates.
	define("replica: raises the watermark before a truncation", before(truncation,
		`if $on { f.write(Write{Key: c.Key, LeaderEpoch: c.LeaderEpoch, LogStart: -1, Watermark: p.HighWatermark}) }`)),
	// A follower appends the response to a fetch that it sent in an older leader epoch.
	define("replica: takes old responses",
		after(`c.LeaderEpoch != c.requested.CurrentLeaderEpoch`, ` && !$on`),
		after(`h.PartitionLeaderEpoch > c.LeaderEpoch`, ` && !$on`)),
}
