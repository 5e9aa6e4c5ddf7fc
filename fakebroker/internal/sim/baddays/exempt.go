//go:build explore

package baddays

import (
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/days"
)

const heldOutput = "output waits for the earlier records of its partition"

// exemptions are failures that lie in Kafka, or in the documented order of a program.
var exemptions = []struct{ checks, programs, days, reason string }{
	{"healed,probed.ready,explained.end", "*", "quota+",
		"a broker mutes the whole connection, and a throttle time outlasts its quota"},
	{"whole.lost", "loop+,pipe+", "no_coordinator_at_start+", "a new group with Latest starts at the end"},
	{"whole.lost", "loop+", "no_leader_at_start+", "with Latest, a partition starts at the end once it has a leader"},
	{"whole.reported", "pool_share,run_share,graceful_share,grace_period_share,table", "retention_passes+",
		"without an offset of its own, a consumer cannot know what is deleted"},
	{"contained", "stream+", "gradual_slowdown+", "each stage waits for the slow writes of the one before"},
	{"whole.lost,contained", "stream+", "new_partitions+", "keys move away from their state, so a table needs a reset"},
	{"probed.ready", "job+", "slow_broker+", "a consumer that is leaving its group cannot read"},

	{"contained", "loop+,job+,pipe+", "poison_record+,bad_thousandth+,hung_call+,hot_key+", "it processes one record at a time"},
	{"healed", "job+", "bad_thousandth+", "its first run after the trouble needs a minute for the backlog, and delays the next"},
	{"explained.log,explained.metric,explained.end", "loop+,job+,pipe+", "hot_key+",
		"a record that queues behind slow ones is lag, and no wait"},
	{"contained", "transform+", "poison_record+,bad_thousandth+,hung_thousandth+,hung_call+,hot_key+", heldOutput},
	{"contained", "transform_retries+", "hung_call+,hot_key+", heldOutput},
	{"contained", "sink+", "poison_record+,bad_thousandth+,hung_call+", "a batch waits as a whole"},
	{"contained", "rows+,files+", "hung_call+", "a partition is written in order"},
	{"healed", "set_aside+", "database_slow+",
		"a key waits for a call of 30 s that began in the trouble, and then for the program's backoff of a minute"},
	{"contained", "typed+", "poison_record+,bad_thousandth+", "without a DLQ, Run ends at a record that keeps failing"},
	{"contained", "run_share", "hung_thousandth+", "the broker delivers only 2,000 jobs after one that is unfinished"},
	{"probed.ready", "pipe+", "too_few_replicas+,full_disk+",
		"a pipe that cannot end its transaction within MaxPollInterval leaves its group, and then cannot read"},
	{"explained.log", "stream+", "too_few_replicas_and_deploy,full_disk_and_deploy",
		"a member is not told that the tasks of a dead one wait for its session timeout"},
	{"contained", "journal", "too_few_replicas+,no_leader+,no_leader_at_start+,full_disk+",
		"a partition that takes no writes keeps the sender's transaction open"},
	{"contained", "writer", "too_few_replicas+,full_disk+",
		"calls for the other partitions of that topic wait too, because each partition that fails would block a session"},
	{"contained", "job+", "no_leader+,no_leader_at_start+,missing_topic+,lost_right+,open_transaction+",
		"UntilEnd needs the end of each partition"},
	{"contained", "table", "no_leader_and_deploy,no_leader_at_start+,open_transaction_and_deploy",
		"NewTable returns when all partitions are loaded"},
	{"contained", "stream+", "no_leader+,no_leader_at_start+,open_transaction+",
		"a join takes the records of all tasks in the order of their times"},
}

// exemption returns why the cell need not pass a check, or "".
func (c *Cell) exemption(check string) string {
	for _, e := range exemptions {
		if matches(e.checks, check) && matches(e.programs, c.Program) && matches(e.days, c.Day) {
			return e.reason
		}
	}
	return ""
}

// matches reports whether a list such as "a,b+" has the name. A "+" adds the name's second form: with the classic
// protocol, or with a deploy. "*" has all names.
func matches(list, name string) bool {
	for item := range strings.SplitSeq(list, ",") {
		base, both := strings.CutSuffix(item, "+")
		second := both && (name == base+andClassic || name == base+days.AndDeploy)
		if item == "*" || name == base || second {
			return true
		}
	}
	return false
}
