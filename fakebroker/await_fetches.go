package fakebroker

import (
	"context"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/group"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server"
	"github.com/ottla-kafka/ottla/fakebroker/internal/share"
	"github.com/ottla-kafka/ottla/fakebroker/internal/sharepartition"
	"github.com/ottla-kafka/ottla/fakebroker/internal/wait"
)

// fetchTimeout limits the wait for a member that has paused a partition, or never fetches. librdkafka is the slowest
// of the common clients to begin: it backs off for up to a second, and a busy machine adds to that.
const fetchTimeout = 5 * time.Second

// startTimeout limits the whole wait for fetches. It covers the longest heartbeat interval that Kafka allows by
// default, 15 s, and fetchTimeout after it.
const startTimeout = 30 * time.Second

// A reader is a partition with the client id of its consumer. A Fetch request names neither a group nor a member.
type reader struct {
	TopicPartition
	clientID string
}

func readersOf(g *Group) (all []reader) {
	for _, m := range g.Members {
		for _, p := range m.Assigned {
			all = append(all, reader{p, m.ClientID})
		}
	}
	return all
}

// awaitFetches waits until a group has a position in each partition of its topics. A consumer that begins at the end
// of the log looks that up only after the rebalance, and misses a record that is written in between.
func awaitFetches(ctx context.Context, k *Cluster, g *Group) {
	limit := startTimeout
	if deadline, ok := ctx.Deadline(); ok {
		limit = min(limit, time.Until(deadline)/2) // the caller's next steps may need the rest
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()

	others := otherReaders(ctx, k, g.ID)
	able := time.Now() // since then, only the members themselves delay their fetches
	for idle := idlePartitions(k, g, others); len(idle) > 0; idle = idlePartitions(k, g, others) {
		err := wait.Sleep(ctx, 5*time.Millisecond) // poll, so that a fetch need not wake anything
		if awaitsAssignment(k, g, idle) || delaysLookups(k) || reconnects(k, g, idle) {
			able = time.Now()
		}
		if err != nil || time.Since(able) >= fetchTimeout {
			k.settings.Logger.Warn("the group does not fetch some partitions, and may miss their next records",
				"group", g.ID, "partitions", len(idle), "first", idle[0])
			return
		}
		if now, err := k.Group(ctx, g.ID); err == nil {
			g = now
		}
	}
}

// awaitsAssignment reports whether the coordinator has yet to give one of the partitions to a member. Members learn of
// that in a later heartbeat: those of a new share group in their second. In a classic group the members assign, and
// may leave a partition out for good.
func awaitsAssignment(k *Cluster, g *Group, partitions []TopicPartition) bool {
	if g.State != string(group.Stable) {
		return true
	}
	assigned := map[TopicPartition]bool{}
	for _, r := range readersOf(g) {
		assigned[r.TopicPartition] = true
	}
	return g.Type != "classic" && slices.ContainsFunc(partitions, func(p TopicPartition) bool {
		return !assigned[p] && newestImage(k).Topic(p.Topic) != nil
	})
}

// delaysLookups reports whether a fault rule delays a request with which consumers find their position.
func delaysLookups(k *Cluster) (delays bool) {
	eachServer(k, nil, func(s *server.Broker) { delays = delays || s.Requests().DelaysLookups() })
	return delays
}

// reconnects reports whether the member of one of the partitions has lost the connection of its fetches. librdkafka
// waits up to 10 s before the next one, if that has happened often.
func reconnects(k *Cluster, g *Group, partitions []TopicPartition) (lost bool) {
	for _, r := range readersOf(g) {
		if slices.Contains(partitions, r.TopicPartition) {
			eachServer(k, nil, func(s *server.Broker) {
				lost = lost || s.LostReader(r.Topic, r.Partition, r.clientID, lastRebalance(g))
			})
		}
	}
	return lost
}

func lastRebalance(g *Group) time.Time {
	if n := len(g.History); n > 0 {
		return g.History[n-1].At
	}
	return time.Time{}
}

// otherReaders counts the members of all other groups that can be read. Groups on one topic often keep their client's
// default id, and the fetch of one such member says nothing about the others.
func otherReaders(ctx context.Context, k *Cluster, own string) map[reader]int {
	counts := map[reader]int{}
	ids, _ := k.Groups(ctx)
	for _, id := range ids {
		g, err := k.Group(ctx, id)
		if err != nil || id == own || g.Type == "share" {
			continue
		}
		for _, r := range readersOf(g) {
			counts[r]++
		}
	}
	return counts
}

// idlePartitions returns the partitions of a group's topics in which it has no position. Some may have no member: a
// cooperative group is stable between its two rebalances, and so is one whose leader did not know a topic yet.
func idlePartitions(k *Cluster, g *Group, others map[reader]int) (idle []TopicPartition) {
	topics, positioned := map[string]bool{}, map[TopicPartition]bool{}
	for _, m := range g.Members {
		for _, topic := range m.Topics {
			topics[topic] = true
		}
	}
	for _, r := range readersOf(g) {
		topics[r.Topic] = true // also those of a pattern
		if g.State == string(group.Stable) && hasPosition(k, g, r, 1+others[r]) {
			positioned[r.TopicPartition] = true
		}
	}

	for topic := range topics {
		for index := range max(newestImage(k).Topic(topic).Count(), 1) { // the topic may not exist yet
			if p := (TopicPartition{topic, index}); !positioned[p] {
				idle = append(idle, p)
			}
		}
	}
	return idle
}

// hasPosition reports whether that many consumers have fetched a partition since the group's last rebalance. The
// position of a share group is at the partition's leader instead.
func hasPosition(k *Cluster, g *Group, r reader, consumers int) (started bool) {
	eachServer(k, nil, func(s *server.Broker) {
		if g.Type != "share" {
			consumers -= s.Readers(r.Topic, r.Partition, r.clientID, lastRebalance(g))
		} else if t := s.Image().Topic(r.Topic); t != nil {
			key := share.Key{Group: g.ID, Topic: t.ID, Partition: r.Partition}
			s.ShareFetch().LookAtShare(key, func(p *sharepartition.Partition) { started = p.Start() >= 0 })
		}
	})
	return started || consumers <= 0
}
