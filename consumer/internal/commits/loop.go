package commits

// Loop says whether a loop has ended its automatic commits by calling Commit. In a loop, a record counts as done only
// because the next one was requested. A loop that commits may be collecting records, and automatic commits would pass
// those that it has not processed.
//
//	from            at                             to
//	noLoop          Read                           loopReads
//	loopReads       Commit while the loop runs     loopCommits
//	loopReads       any other Commit               loopCommitted
//	loopCommitted   Read                           loopCommits
//	those three     Serve                          loopReads
//	any             End                            noLoop
type Loop uint8

const (
	noLoop Loop = iota
	loopReads
	// loopCommitted: the Commit may have been the last one, for the record at which the loop has ended. That changes
	// nothing, and deserves no warning. Only further records show that the loop continues, as after each Poll.
	loopCommitted
	loopCommits
)

// Read is called before a loop gets records. It reports whether that ends the automatic commits.
func (l *Loop) Read() (ends bool) {
	switch *l {
	case noLoop:
		*l = loopReads
	case loopCommitted:
		*l = loopCommits
		return true
	}
	return false
}

// Commit takes a call of Commit, and reports whether that ends the automatic commits.
func (l *Loop) Commit(running bool) (ends bool) {
	switch {
	case *l == noLoop || *l == loopCommits:
	case running:
		*l = loopCommits
		return true
	default:
		*l = loopCommitted
	}
	return false
}

// Serve is called when a handler of Serve gets a partition. It does not continue a loop that has ended with a Commit.
func (l *Loop) Serve() {
	if *l != loopCommits {
		*l = loopReads
	}
}

// End is called when Run or Deliveries gets a partition. There the application reports each record as done.
func (l *Loop) End() { *l = noLoop }

// ByHand reports whether the automatic commits have ended.
func (l Loop) ByHand() bool { return l == loopCommits }
