package harness

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/days"
)

// causes says what happened to the first record that failed, and which bug usually lies behind that.
func (r *dayReport) causes() []string {
	lines := []string{r.stallCause()}
	if len(r.lost) > 0 {
		lines = []string{r.lossCause(r.lost[0])}
	}
	if len(r.parked) > 0 && len(r.copies) == 0 {
		lines = append(lines, r.parked[0].Topic+" has records, but none with the value of a lost one: "+
			"if those are dead letters, call done for them")
	}
	if i := slices.IndexFunc(r.run.Processes, (*days.Process).LeftAClient); i >= 0 && len(r.lost) == 0 {
		lines = append(lines, fmt.Sprintf("a client of process %d was still open after that process had returned, and was cut off: "+
			"if processes share a client, such as one in a package variable, give each its own", i+1))
	}
	return slices.DeleteFunc(lines, func(line string) bool { return line == "" })
}

func (r *dayReport) trouble() string { return strings.TrimSuffix(r.run.Day.Name, days.AndDeploy) }

func (r *dayReport) lossCause(rec *days.Record) string {
	const lastBurst = 10 * time.Second
	run := r.run
	switch {
	case rec.AfterExit:
		return "it was committed, and done only after its process had returned: wait for the workers before the last commit"
	case rec.Committed:
		return "it was committed, but not done, when the process was killed: commit a record only after its work, and after " +
			"its call of done. If two attempts of a record can overlap, call done in both"
	case rec.Made <= run.Replaced && run.Replaced-rec.Made < lastBurst:
		return "it was in progress when the deploy ended the process's ctx: do not commit work that was canceled or left out"
	case run.Deployed > 0 && rec.Made >= run.Deployed && rec.Made < run.Deployed+days.Joining:
		return "it was in progress when the deploy's new process joined the group: when a partition is revoked, " +
			"finish its records, or do not commit them"
	}

	switch r.trouble() {
	case "database_down", "database_hangs":
		return "calls of the database failed then: after an error, retry the whole record or return, and do not commit it"
	case "too_few_replicas", "full_disk", "lost_right_to_write":
		if len(run.Outputs) > 0 {
			return fmt.Sprintf("writes to %s failed then: after an error, retry the record or return, and do not commit it",
				strings.Join(run.OutputTopics(), ", "))
		}
	case "quiet_week", "new_partitions", "missing_topic", "retention_passes", "no_leader_at_start", "no_coordinator_at_start":
		return "its partition had no valid committed offset then: does the consumer start at the earliest offset?"
	}
	if rec.Made < run.Began {
		return "it was made before any trouble: does a new group start at the earliest offset, and does each record reach done?"
	}
	if len(run.Outputs) > 0 {
		return "does a failed write to " + strings.Join(run.OutputTopics(), ", ") + " keep its record from being committed?"
	}
	return ""
}

func (r *dayReport) stallCause() string {
	processes := r.run.Processes
	last := processes[len(processes)-1]
	switch {
	case len(r.stalled) == r.records && r.run.Day.Name == "good_day":
		return "no record was done: does the service read this topic, and call done with the id?"
	case r.trouble() == "new_partitions" || r.trouble() == "missing_topic":
		return "its partition was created after the service had started: does the consumer watch for new partitions?"
	case last.Started > r.run.Ended+time.Minute:
		return "the service still ends and restarts after the trouble"
	}
	return fmt.Sprintf("process %d still ran at the end of the day: has its loop ended after an error, or does a call hang?", last.Number)
}
