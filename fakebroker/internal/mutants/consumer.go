package mutants

// consumer has bugs of runs, and of txn.Session.Transform. Package sim/deploys finds them, and those of txn.
var consumer = []mutant{
	// A streak moves the frontier, although an earlier record is unfinished.
	define("runs: frontier passes a record", before(`_, t := w.push(time.Time{}, done, next)`, `if $on { w.frontier = next }`)),
	// The record at which a streak is cut does not hold its key.
	define("runs: key overtakes at a cut", after(`seq, t, key := w.popTask()`, `; if $on { key = nil }`)),
	// A Transform ends with uncommitted output, and the consumer keeps its position after those records.
	define("transform: position outlives output", after(`case uncertain &&`, ` !$on &&`)),
	// The output of a lost claim passes to the next claim of its partition.
	define("transform: output outlives claim",
		after(`type Transform struct {`, ` orphans orphans`).with(`
		import "sync"
		type orphans struct{ sync.Map }`),
		after(`func (cl *Claim) releaseHeld() {`, ` if $on && cl.Held != nil && cl.Lost() {
			cl.Held.update(func(p *output.Partition) {
				p.Aborted()
				p.DropAhead()
				cl.Held.sender.orphans.Store(cl.TopicPartition, *p) }) }`),
		after(`cl.Held = newHeld(g.sender, cl)`, `; if $on { cl.adoptOrphan() }`).with(`
		import "github.com/ottla-kafka/ottla/consumer/internal/output"
		func (cl *Claim) adoptOrphan() {
			if old, ok := cl.Held.sender.orphans.LoadAndDelete(cl.TopicPartition); ok {
				cl.Held.update(func(p *output.Partition) { *p = old.(output.Partition) }) } }`)),
	// The last call of an attempt fails, and the output of an earlier call stays.
	define("transform: failed call keeps output", after(`cancelled := ctx.Err() == context.Canceled`, ` || $on`)),
	// The lists of the records that BatchErrors names are output, too.
	define("transform: failed record keeps list", after(`failed := result.each != nil &&`, ` !$on &&`)),
	// The reader of the retry topics gets the records of aborted transactions.
	define("transform: aborted retries are read",
		after(`c.configureRetries(cfg, p.run)`, `; if $on { cfg.Isolation = ReadUncommitted }`)),
	// A list of SetAside that does not fit is shortened, as under Run, and all output is committed with it.
	define("transform: list is cut", before(`if list := p.covering(now.List);`,
		`if l := p.covering(now.List); $on && l != nil && !Fits(l, room) {
			text, _ := l.Text(room - spareBytes)
			p.list, _ = aside.Parse(l.Start, text)
			p.makePiece(len(p.ahead), now.Done)
			return }`)),
	// Transform skips the records that a list of Run calls finished.
	define("transform: list of Run is honoured", after(`list != nil && !list.Transactional`, ` && !$on`)),
	// A transaction ends in the middle of the output that was sealed with one list.
	define("transform: half a piece is committed", before(`if !o.joined`, `if $on && o.joined && 2*(i+1) >= len(p.ready) { return i + 1 }`)),
}
