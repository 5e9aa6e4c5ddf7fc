//go:build explore

package sdk

import "slices"

// openFaults are faults of the product that are known and not fixed. Each excuses only its seeds, and only in one
// check. The flags -seed and -keep-going excuse nothing. Remove an entry with its fix.
var openFaults = []struct {
	fault, check string
	seeds        []uint64
}{
	{"a Pipe that aborts while a partition is given up lets the aborted records be committed",
		"safety: skipped", []uint64{6118, 7222, 8514, 10312, 10476}},
	{"Run commits the position in a replaced topic for the adopted one",
		"safety: skipped", []uint64{9201}},
	{"UntilEnd waits for the end of a topic that was replaced",
		"progress: stalled", []uint64{9991}},
	{"a partition that validates its position does not notice a replaced topic",
		"progress: stalled", []uint64{4198}},
	{"after a Pipe whose abort got no response in time, loops commit nothing and report nothing",
		"progress: not committed", []uint64{4461, 7772, 8130, 9519, 11039}},
	{"with Assign and Group, a commit that timed out can overwrite a newer one for good",
		"progress: not committed", []uint64{7147}},
	{"a consumer that has never reached a broker reports no error",
		"silence: a partition stands still", []uint64{2110}},
	{"a member that fetches nothing does not notice that its topic is deleted",
		"truth: Health does not name a missing topic", []uint64{1290, 6071, 7042, 8539}},
	{"the lag of a partition that is not fetched freezes when its leader moves",
		"truth: the lag is too low", []uint64{3220, 6912, 10556, 11546}},
	{"with UntilEnd, fetching ahead has no bound over all partitions",
		"bounds: fetching ahead", []uint64{1573, 1948, 6745, 8801}},
}

// openFault returns the known fault that explains a finding, or "".
func openFault(seed uint64, f finding) string {
	for _, open := range openFaults {
		if open.check == f.check && slices.Contains(open.seeds, seed) {
			return open.fault
		}
	}
	return ""
}
