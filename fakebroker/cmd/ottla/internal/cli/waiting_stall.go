package cli

import (
	"fmt"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/wire"
)

const (
	// looksPerInterval makes the time between two looks a little longer than the longest default backoff.
	looksPerInterval = 4
	// stalledLooks is the number of looks in a row that makes a stall.
	stalledLooks = 3
)

// totals count the requests of a session that have ended.
type totals struct {
	ended   int64
	worked  int64    // of them, the responses to requests that do the command's work
	lastKey wire.Key // of the last such response
}

// stall finds requests of any kind that get no response, or are sent again and again. A command that waits for its
// input, or sleeps, has none.
type stall struct {
	totals  totals
	metrics client.Metrics
	pending int64 // requests that are written and have not ended

	silent, resent, retried int // looks in a row
}

// look takes the counters. all must be read first, so that each request in it is also in metrics.
func (s *stall) look(all totals, metrics client.Metrics) {
	written, ended := metrics.Requests-s.metrics.Requests, all.ended-s.totals.ended
	s.pending = max(0, s.pending+written-ended) // a request can also end before it is written
	s.silent = inARow(s.silent, s.pending > 0 && all.worked == s.totals.worked)
	s.resent = inARow(s.resent, metrics.SendRetries > s.metrics.SendRetries)
	s.retried = inARow(s.retried, metrics.RequestRetries > s.metrics.RequestRetries && all.worked > s.totals.worked)
	s.totals, s.metrics = all, metrics
}

func inARow(count int, again bool) int {
	if !again {
		return 0
	}
	return count + 1
}

// reason describes the stall, or returns "".
func (s *stall) reason() string {
	switch {
	case s.resent >= stalledLooks:
		return "still retrying records that the brokers do not accept yet. Fewer replicas may be in sync than " +
			"min.insync.replicas asks for; see 'ottla topics describe'"
	case s.retried >= stalledLooks:
		return fmt.Sprintf("still retrying %v: the cluster responds with a temporary error", s.totals.lastKey)
	case s.silent >= stalledLooks:
		return "still waiting for a response from the cluster. A change needs an active controller, and a write " +
			"needs its replicas; see 'ottla quorum describe' and 'ottla brokers list'"
	}
	return ""
}
