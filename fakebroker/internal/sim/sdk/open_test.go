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
	{"after a Pipe whose abort got no response in time, loops commit nothing and report nothing",
		[]string{"progress: not committed"},
		program{Steps: []step{{Do: "read", How: "Pipe"}, {Do: "read"}}}},
	{"with Assign and Group, a commit that timed out can overwrite a newer one for good",
		[]string{"progress: not committed"},
		program{Setup: setup{Group: "stored"}, Steps: []step{{Do: "fault", How: "delay"}}}},
	{"a member without partitions does not notice that its topic is deleted",
		[]string{"truth: Health does not name a missing topic"},
		program{Steps: []step{{Do: "read"}, {Do: "read"}, {Do: "recreate"}}}},
	{"with UntilEnd, fetching ahead has no bound over all partitions",
		[]string{"bounds: fetching ahead"},
		program{Setup: setup{Partitions: 10, UntilEnd: true}}},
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
