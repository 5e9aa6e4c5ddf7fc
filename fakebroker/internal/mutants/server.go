package mutants

// Anchors that several mutants of server share.
const writeMarkers = `var deliveries []*delivery`

// server has the bugs of transaction markers, producer ids and the coordinators' logs.
var server = []mutant{
	// The last of a transaction's several partitions gets no marker.
	define("marker missing", before(writeMarkers, `if n := len(parts) - 1; $on && n > 0 { parts = parts[:n] }`),
		// This edit serves three mutants of transaction. They show only if the broker dies before the markers are written.
		after(`left := o.Partitions`, `
		if mutantEnabled("prepare not persisted") || mutantEnabled("prepare forgotten on load") ||
			mutantEnabled("abort on load") {
			select { case <-time.After(20 * time.Millisecond): case <-o.cancel: case <-s.stop: } }`)),
	// The last of a committed transaction's several partitions gets an abort marker.
	define("marker aborts one", before(writeMarkers, `if n := len(parts) - 1; $on && n > 0 && o.Commit {
		aborted := *o
		aborted.Commit = false
		s.write(&aborted, parts[n:])
		parts = parts[:n] }`)),
	// The markers are written again when the producer is in its next transaction.
	define("marker twice", after(`s.report(o) { s.forget(o)`, `; if $on {
		select { case <-time.After(300 * time.Millisecond): s.write(o, o.Partitions); case <-o.cancel: case <-s.stop: } }`)),
	// Every block of producer ids begins at 0, so ids are used again after a restart.
	define("producer id again", before(`p.id, p.end = start, start+n`, `if $on { start = 0 }`)),
	// A coordinator responds before the followers have its records.
	define("coordinator commits alone",
		before(`return a.LastOffset + 1, p.`, `if $on { return a.LastOffset + 1, a.LastOffset + 1, nil }`)),
}
