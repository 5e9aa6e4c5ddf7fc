//go:build explore

package sdk

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// openFaults are faults of the product that are known and not fixed. Each excuses only its seeds, and only in one
// check. The flags -seed and -keep-going excuse nothing. Remove an entry with its fix.
var openFaults = []struct {
	fault, check string
	seeds        []uint64
}{
	{"UntilEnd waits for the end of a topic that was replaced",
		"progress: stalled", []uint64{9991}},
	{"with UntilEnd, a consumer with unread records does not notice a replaced topic",
		"truth: the state of a partition", []uint64{15218}},
	{"after a Pipe whose abort got no response in time, loops commit nothing and report nothing",
		"progress: not committed", []uint64{4461, 7772, 8130, 9519, 11039}},
	{"with Assign and Group, a commit that timed out can overwrite a newer one for good",
		"progress: not committed", []uint64{7147}},
	{"a member that fetches nothing does not notice that its topic is deleted",
		"truth: Health does not name a missing topic", []uint64{1290, 6071, 7042, 19713}},
	{"with UntilEnd, fetching ahead has no bound over all partitions",
		"bounds: fetching ahead", []uint64{1573, 1948, 6745, 8801, 12251, 12670, 13229, 13309, 17624, 18400, 18414, 19719}},
	{"with UntilEnd and Pattern, Close does not end a loop that waits for the list of topics",
		"bounds: reading goes on after Close", []uint64{17758}},
	{"SentRecords was one too low; the cause is not known",
		"truth: SentRecords", []uint64{16395}},
	{"DeleteRecords times out at the broker after its former leader was split off; the cause is not known",
		"explorer: delete records", []uint64{19340}},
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

// These seeds drew programs that failed, and that the sample does not have.
func TestSeedsOfFixedFaults(t *testing.T) {
	for fault, seeds := range map[string][]uint64{
		"an abort while a partition is given up":         {6118, 7222, 8514, 10476},
		"offsets of a deleted topic are retried":         {12698, 15961},
		"a move to the new topic overtakes old records":  {9201},
		"a topic is replaced during validation":          {4198},
		"no broker was ever reached":                     {2110, 14712},
		"the leader of a partition that is paused moves": {3220, 6912},
	} {
		for _, seed := range seeds {
			require.Nil(t, runSeed(t, seed, draw(seed)).finding, "%s: seed %d", fault, seed)
		}
	}
}
