package mutants

// Anchors that several mutants of transaction share.
const (
	endTxn       = `switch { case r.ID == "": out.Refuse(ticket, errcode.InvalidRequest) case m.txns[r.ID] == nil:`
	loadPrepared = `t := m.txns[id]; t.state.preparing()`
)

// transaction has the bugs of the transaction coordinator.
var transaction = []mutant{
	// InitProducerId returns the current epoch, so the old producer is not fenced.
	define("init without bump", before(`m.write(t, next, out) out.Reply(ticket, Producer{next.producerID, next.epoch})`,
		`if $on && t.epoch != noProducerEpoch && next.producerID == t.producerID {
			next.epoch, next.lastEpoch = t.epoch, t.lastEpoch }`)),
	// InitProducerId bumps the epoch and does not abort the open transaction.
	define("init leaves transaction open", before(`if t.state == Ongoing { if !m.fence(now, t, r.NewProducerID,`,
		`if $on && t.state == Ongoing { over := *t; over.state, over.partitions = CompleteAbort, nil; t = &over }`)),
	// EndTxn of transaction.version 2 keeps the epoch, so a late EndTxn ends the next transaction.
	define("end without bump", before(endTxn, `if $on && m.txns[r.ID] != nil { r.Version = 0 }`)),
	// EndTxn accepts a fenced epoch.
	define("end epoch unchecked",
		before(endTxn, `if t := m.txns[r.ID]; $on && t != nil { r.Producer = Producer{t.producerID, t.epoch} }`)),
	// A commit succeeds although the coordinator has aborted the transaction.
	define("commit after abort",
		before(endTxn, `if t := m.txns[r.ID]; $on && t != nil && t.state == CompleteAbort && r.Commit {
		out.Reply(ticket, Producer{t.producerID, t.epoch})
		return }`)),
	// EndTxn responds and writes markers, but keeps PrepareCommit or PrepareAbort only in memory.
	define("prepare not persisted", before(endTxn, `if t := m.txns[r.ID]; $on && t != nil && t.state == Ongoing &&
		t.producerID == r.Producer.ID && t.epoch == r.Producer.Epoch {
		next := t.decided(m.stamp(now), r.Commit, r.Version)
		next.start = t.start
		m.put(&next)
		m.sendMarkers(next, out)
		out.Reply(ticket, next.nextProducer())
		return }`)),
	// The coordinator loads a prepared transaction and does not complete it.
	define("prepare forgotten on load", after(loadPrepared, ` && !$on`)),
	// The coordinator loads a prepared commit and aborts it.
	define("abort on load", after(loadPrepared+` {`, ` if $on { t.state = PrepareAbort }`)),
	// Only the first AddPartitionsToTxn of a transaction is written to the log.
	define("partitions not persisted", after(`next.start = next.updated }`,
		`; if $on && t.state == Ongoing { m.put(&next); out.Reply(ticket, nil); return }`)),
	// A transaction that times out is aborted, but its producer is not fenced.
	define("timeout without bump", before(`count(&next.counts)`,
		`if $on { next.epoch, next.lastEpoch, next.version = t.epoch, t.lastEpoch, 0 }`)),
}
