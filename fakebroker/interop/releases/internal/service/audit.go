package service

import (
	"encoding/binary"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker/interop/releases/internal/outcome"
	"github.com/ottla-kafka/ottla/wire"
)

// The margins are as narrow as the runs of one release allow.
var (
	lost         = outcome.Measure{Name: "records that are lost or never done", Factor: 1.2}
	skipped      = outcome.Measure{Name: "live records that Latest skips", Factor: 1.5, Slack: 10}
	failed       = outcome.Measure{Name: "failed records", Factor: 1.2, Slack: 2}
	repeated     = outcome.Measure{Name: "repeated records", Factor: 1.5, Slack: 10}
	reordered    = outcome.Measure{Name: "records out of order", Factor: 1.5, Slack: 1}
	deadLettered = outcome.Measure{Name: "good records that are dead letters", Factor: 1.2, Slack: 1}
	uncalledFor  = outcome.Measure{Name: "records that must not arrive, and do", Factor: 1.2}
	wrongValues  = outcome.Measure{Name: "wrong values", Factor: 1}
	wrongRows    = outcome.Measure{Name: "wrong rows of a table", Factor: 1.2}

	exits        = outcome.Measure{Name: "processes that end with an error", Factor: 1.5}
	closeErrors  = outcome.Measure{Name: "errors of Close", Factor: 1.5}
	neverStopped = outcome.Measure{Name: "services that do not stop", Factor: 1}

	medianSeconds  = outcome.Measure{Name: "seconds of the median delay", Factor: 1.4, Slack: 0.05, Minor: true}
	longestSeconds = outcome.Measure{Name: "seconds of the longest delay", Factor: 1.4, Slack: 1, Minor: true}
	loadSeconds    = outcome.Measure{Name: "seconds to load a table", Factor: 1.5, Slack: 1, Minor: true}
	stopSeconds    = outcome.Measure{Name: "seconds to stop", Factor: 1.5, Slack: 3, Minor: true}

	connections      = outcome.Measure{Name: "connections", Factor: 3, Slack: 20, Minor: true}
	heartbeats       = outcome.Measure{Name: "heartbeats", Factor: 3, Slack: 50, Minor: true}
	lookups          = outcome.Measure{Name: "lookups of metadata and coordinators", Factor: 3, Slack: 50, Minor: true}
	otherRequests    = outcome.Measure{Name: "other requests", Factor: 3, Slack: 200, Minor: true}
	registryRequests = outcome.Measure{Name: "requests to the registry", Factor: 3, Slack: 50, Minor: true}
	megabytes        = outcome.Measure{Name: "megabytes on the link", Factor: 2, Slack: 1, Minor: true}
)

// startMeasures sets the counts to zero, because a measure without a value is not compared.
func (f *fixture) startMeasures() {
	for _, m := range []outcome.Measure{
		lost, skipped, failed, repeated, reordered, deadLettered, uncalledFor, wrongValues, exits, closeErrors,
		neverStopped, connections, heartbeats, lookups, otherRequests, registryRequests, megabytes,
	} {
		f.out.Set(m, 0)
	}
}

// measureOf returns the measure that counts a request.
func measureOf(key wire.Key) outcome.Measure {
	switch key {
	case wire.KeyHeartbeat, wire.KeyConsumerGroupHeartbeat, wire.KeyShareGroupHeartbeat:
		return heartbeats
	case wire.KeyMetadata, wire.KeyFindCoordinator:
		return lookups
	}
	return otherRequests
}

// noteSkipped marks the live records before the start of a group with Latest. They are not lost, because the group
// may have started after them. Its start in a partition is its first record, or else its committed offset.
func (f *fixture) noteSkipped() {
	if !f.fromLatest {
		return
	}
	starts, err := f.committed()
	if err != nil { // the coordinator is away, so the last marks stay
		return
	}

	f.mu.Lock()
	defer f.mu.Unlock()
	for _, it := range slices.Backward(f.items) {
		if it.offered && it.calls+it.dead > 0 {
			starts[it.topicPartition()] = it.offset
		}
	}
	for _, it := range f.items {
		it.skipped = it.due >= 0 && !it.settled && it.offset < starts[it.topicPartition()]
	}
}

// committed returns the offsets of the service's group. A share group commits none.
func (f *fixture) committed() (map[client.TopicPartition]int64, error) {
	offsets := map[client.TopicPartition]int64{}
	if f.is("share") {
		return offsets, nil
	}
	ctx, cancel := briefly()
	defer cancel()
	group, err := f.cluster.Group(ctx, service)
	if err != nil {
		return nil, err
	}
	for _, o := range group.Offsets {
		offsets[client.TopicPartition{Topic: o.Topic, Partition: o.Partition}] = o.Offset
	}
	return offsets, nil
}

// readLogs counts how often each record of a producer without transactions is stored, and checks their order.
func (f *fixture) readLogs() {
	for _, topic := range f.topics {
		for partition := range int32(f.partitions + 2) {
			records, _ := f.cluster.Records(topic, partition, 0) // it fails for a partition that was not added
			newest := -1
			for _, r := range records {
				it := f.items[binary.BigEndian.Uint64(r.Value)]
				it.handled++
				hasOrder := f.pods == 1 && !f.is("Send")
				if hasOrder && it.handled == 1 && it.id < newest {
					f.out.Add(reordered, 1)
				}
				newest = max(newest, it.id)
			}
		}
	}
}

// audit turns the items into measures. A record that is not done counts as done at the end.
func (f *fixture) audit(end time.Duration) {
	if f.produces() && !f.is("Do") {
		f.readLogs()
	}
	f.auditProbes()

	var delays []time.Duration
	for _, it := range f.items {
		if it.handled > 1 || it.dead > 1 {
			f.out.Add(repeated, 1)
		}
		if it.handled > 0 && (it.role == unwanted || it.notWritten) {
			f.out.Add(uncalledFor, 1)
		}

		switch {
		case it.role != wanted || !it.offered:
		case it.failed:
			f.out.Add(failed, 1)
		case it.skipped:
			f.out.Add(skipped, 1)
		case it.handled == 0 && it.dead == 0:
			f.out.Add(lost, 1)
			delays = append(delays, end-max(0, it.due))
		case it.dead > 0 && it.failures > 1: // with a retry topic, a record gets only two attempts
		case it.dead > 0:
			f.out.Add(deadLettered, 1)
		default:
			delays = append(delays, it.settledAt-max(0, it.due))
		}
	}

	count := func(m outcome.Measure) float64 { return f.out.Values[m.Name].Is }
	wrong := count(lost) + count(deadLettered) + count(uncalledFor)
	f.out.Wrong = wrong / max(1, float64(len(delays))+count(failed)+count(skipped)+count(deadLettered)+count(uncalledFor))

	// Records that fail or are skipped have no delay. With many of those, a side would be quick by doing less.
	slices.Sort(delays)
	if count(failed)+count(skipped)+count(deadLettered) < float64(len(delays))/10 {
		f.out.Set(medianSeconds, delays[len(delays)/2].Seconds())
		f.out.Set(longestSeconds, delays[len(delays)-1].Seconds())
	}
}
