package mutants

// Anchors that several mutants of group share.
const (
	putPending = `g.pending.put(producerID,`
	endPending = `o := g.pending.end(producerID) if o != nil &&`
)

// group has the group coordinator's bugs with offsets that are committed in transactions.
var group = []mutant{
	// The offsets of aborted transactions are committed, too.
	define("offsets applied on abort", after(endPending, ` $on || o != nil &&`)),
	// The offsets of committed transactions are dropped.
	define("offsets dropped on commit", after(endPending, ` !$on &&`)),
	// OffsetFetch returns the offsets of open transactions.
	define("offsets visible early",
		before(putPending, `if $on { g.offsets.put(k.Topic, k.Partition, newCommitted(offset, v)) }`)),
	// OffsetFetch ignores RequireStable (KIP-447).
	define("stable not required", after(`req FetchOffsets) message.OffsetFetchResponseGroup {`,
		` if $on { req.RequireStable = false }`)),
	// TxnOffsetCommit accepts any member and any generation.
	define("generation unchecked", after(`.validateCommit(now, req, commits)`,
		`; if $on && req.txn != nil { code = errcode.None }`)),
	// If a transaction commits several offsets for a partition, the first one is kept.
	define("first offset wins", before(putPending, `if o := g.pending.byProducer[producerID]; $on && o != nil {
		if _, ok := o.get(k.Topic, k.Partition); ok { return nil } }`)),
	// The coordinator forgets the offsets of open transactions when it loads.
	define("pending lost on load", after(`if !ok || v == nil { return m.Replay(offset, key, value) }`,
		`; if $on && !m.loaded { return nil }`)),
}
