//go:build explore

package sdk

import (
	"slices"
	"strings"
)

// openFaults are faults of the product that are known and not fixed. A failing seed is excused only if it has one of
// the kinds of finding, and its program contains the one here. Remove an entry with its fix.
var openFaults = []struct {
	fault   string
	kinds   []string
	program program
}{
	{"a producer that is made on a closed client leaves goroutines",
		[]string{"bounds: goroutines outlive Close"},
		program{Steps: []step{{Do: "send"}, {Do: "close"}}}},
	{"after a Pipe whose abort got no response, Run and Serve are refused for good",
		[]string{"progress: stalled transactions commit the offsets of this consumer"},
		program{Steps: []step{{Do: "read"}, {Do: "read"}}}},
	{"a broker's requests for share state take all connections, and its replica fetches wait behind them",
		[]string{"progress:", "explorer:", "bounds: an idle client closes slowly", "truth: Close of an idle client fails"},
		program{Setup: setup{Brokers: 2, Replicated: true, Partitions: 10, Group: "share"}}},
	{"a commit that timed out overwrites a newer one, and the consumer does not commit again",
		[]string{"progress: not committed"},
		program{Steps: []step{{Do: "fault", How: "delay"}}}},
	{"a classic member without partitions does not notice that its topic is deleted",
		[]string{"truth: Health does not name a missing topic"},
		program{Steps: []step{{Do: "read"}, {Do: "read"}, {Do: "recreate"}}}},
}

// openFault returns the known fault that explains a finding, or "".
func openFault(p program, f finding) string {
	for _, open := range openFaults {
		begins := func(kind string) bool { return strings.HasPrefix(f.kind(), kind) }
		if slices.ContainsFunc(open.kinds, begins) && p.contains(open.program) {
			return open.fault
		}
	}
	return ""
}
