//go:build explore

package deploys

import (
	"fmt"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker/internal/sim/known"
)

// noteOldRecord notes that a handler has got a record from before the group. The known race of first commits can
// explain that, but only on several threads. On one, it is a finding, so a change that makes the race common shows.
// world.mu is held.
func (w *world) noteOldRecord(m *member, in *record) {
	if w.Migrated || runtime.GOMAXPROCS(0) == 1 {
		w.failLocked(known.ReadsOldRecord, "%s: %v@%d", m.name, in.TopicPartition, in.offset)
	}
	in.readThoughOld = true
}

// checkOldRecords checks that the known failure explains each such record, within its bound. It runs at the end,
// because the warning may follow the record.
func (w *world) checkOldRecords() {
	w.mu.Lock()
	defer w.mu.Unlock()
	failures := known.Of(known.Deploys)
	listed := slices.IndexFunc(failures, func(f known.Failure) bool { return f.Kind == known.ReadsOldRecord })
	byTopic := map[string]float64{}
	for _, in := range w.records {
		if !in.readThoughOld {
			continue
		}
		if listed < 0 || !startsRaced(w.trace.String(), in.TopicPartition, failures[listed].Evidence) {
			w.failLocked(known.ReadsOldRecord, "%v@%d", in.TopicPartition, in.offset)
			return
		}
		byTopic[in.Topic]++
	}

	for topic, n := range byTopic {
		f := failures[listed]
		w.t.Logf("known failure: %s %s: %v, at most %v", f.Symptom, f.Measure, n, f.AtMost)
		if n > f.AtMost {
			w.failLocked("a known failure is beyond its bound", "%s: %v of %s", f.Measure, n, topic)
		}
	}
}

// partitionsLine matches a log line about partitions of the group: its time, message, pod and partitions.
var partitionsLine = regexp.MustCompile(`time=(\S+) level=\w+ msg="(.*)" pod=(\S+) group=` + group + ` partitions=(.*)`)

// startsRaced reports whether several members were the first owners of a topic at the same time, and the log has the
// warning for tp at that time.
func startsRaced(trace string, tp consumer.TopicPartition, warning string) bool {
	ofTopic := regexp.MustCompile(regexp.QuoteMeta(tp.Topic) + `-\d`)
	var first string
	var warned bool
	owners := map[string]bool{}
	for _, line := range partitionsLine.FindAllStringSubmatch(trace, -1) {
		at, message := line[1], line[2]
		pod, partitions := line[3], line[4]
		if !ofTopic.MatchString(partitions) || (first != "" && at != first) {
			continue
		}
		first = at
		if strings.Contains(message, "got partitions") {
			owners[pod] = true
		}
		if strings.Contains(message, warning) && strings.Contains(partitions, tp.String()) {
			warned = true
		}
	}
	return warned && len(owners) > 1
}

func TestOnlyAWarnedRaceOfFirstOwnersIsKnown(t *testing.T) {
	line := func(at int, message, pod, partitions string) string {
		return fmt.Sprintf("time=%d level=INFO msg=%q pod=%s group=%s partitions=%s\n", at, message, pod, group, partitions)
	}
	raced := func(trace string) bool {
		return startsRaced(trace, consumer.TopicPartition{Topic: "orders", Partition: 2}, "added")
	}
	own := line(5, "got partitions", "a", "orders-2")
	other := line(5, "got partitions", "b", "orders-0")
	warning := line(5, "added", "a", "orders-2")

	require.True(t, raced(other+own+warning))
	require.False(t, raced(other+own), "no warning")
	require.False(t, raced(other+own+line(5, "added", "b", "orders-0")), "a warning for another partition")
	require.False(t, raced(line(5, "got partitions", "b", "orders-test-0")+own+warning), "one owner")
	require.False(t, raced(line(1, "got partitions", "c", "orders-1")+other+own+warning), "an earlier owner")
}
