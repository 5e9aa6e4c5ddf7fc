package otelkafka

import (
	"time"

	"github.com/ottla-kafka/ottla/client"
)

// maxAges is the number of series of an age that name their topic and group, as in client.Metrics.Topics.
const maxAges = 500

// subject is what has an age. A lag has no role and no cause.
type subject struct{ role, cause, group, topic string }

// ages has the highest age of each subject. Package promkafka has the same, since the two modules share no code.
type ages map[subject]time.Duration

// add returns the subject under which the age counts.
func (a ages) add(s subject, age time.Duration) subject {
	if _, known := a[s]; !known && len(a) >= maxAges {
		s.group, s.topic = "", "(other)"
	}
	a[s] = max(a[s], age)
	return s
}

func waitAges(waits []client.Wait) ages {
	oldest := ages{}
	for _, w := range waits {
		oldest.add(subject{w.Role, w.Cause, w.Group, w.Topic}, time.Since(w.Since))
	}
	return oldest
}

// lagAges returns the lag of each topic, without the partitions whose wait the program has chosen.
func lagAges(lags []client.PartitionLag, waits []client.Wait) ages {
	type partition struct {
		group, topic string
		index        int32
	}
	chosen := map[partition]bool{}
	for _, w := range waits {
		if w.Cause == "chosen" {
			chosen[partition{w.Group, w.Topic, w.Partition}] = true
		}
	}

	highest := ages{}
	for _, l := range lags {
		if chosen[partition{l.Group, l.Topic, l.Partition}] {
			l.Age = 0
		}
		highest.add(subject{group: l.Group, topic: l.Topic}, l.Age)
	}
	return highest
}
