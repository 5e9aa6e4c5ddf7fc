package node

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"

	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/loggers"
	"github.com/ottla-kafka/ottla/fakebroker/internal/raft"
)

// The functions in this file log events of the cluster. They run on the goroutine that reads the metadata.

// noticeLevel returns the log level for events that are not faults. It is lower for nodes in one process, whose owner
// starts and stops them together.
func (n *Node) noticeLevel() slog.Level {
	if n.o.Peers.Private {
		return slog.LevelInfo
	}
	return loggers.Notice
}

func (n *Node) notice(text string, args ...any) {
	n.o.Logger.Log(context.Background(), n.noticeLevel(), text, args...)
}

// newLeader logs a new active controller.
func (n *Node) newLeader(now raft.LeaderAndEpoch) {
	if now.LeaderID >= 0 && now != n.announced {
		n.announced = now
		if n.Metadata() != nil || now.LeaderID == n.o.NodeID { // otherwise it is the leader from before the restart
			n.notice("new active controller", "node", now.LeaderID, "epoch", now.Epoch)
		}
	}
}

// committed logs the changes in a new image, before the broker applies it. It ignores the old records that a start
// replays.
func (n *Node) committed(img *image.Image, delta *image.Delta) {
	if !n.ready.Load() {
		return
	}
	for _, id := range delta.Brokers() {
		n.brokerChanged(id, delta.Base().Broker(id), img.Broker(id))
	}
	n.logISRs(img, delta)
}

// brokerChanged logs a broker's new state, and renews the connections that may have died while it was away. If it is
// this broker, that means all connections.
func (n *Node) brokerChanged(id int32, before, now *image.Broker) {
	if now != nil && now.InControlledShutdown && !now.Fenced {
		return // it still serves
	}
	if id == n.o.NodeID {
		n.watch.Renew(-1)
	} else {
		n.watch.Renew(id)
	}
	served := before != nil && !before.Fenced
	runsHere := id == n.o.NodeID && !n.stopping.Load()
	switch {
	case now == nil:
		n.notice("a broker is unregistered", "node", id)
	case now.Fenced && served && runsHere:
		n.o.Logger.Warn("this broker is fenced: the active controller has missed its heartbeats (broker.session.timeout.ms)")
	case now.Fenced && served:
		n.notice("a broker is fenced: it has stopped, or its heartbeats were missed", "node", id)
	case !now.Fenced && (!served || before.Epoch != now.Epoch):
		n.notice("a broker is unfenced", "node", id)
	}
}

// isrChange counts the partitions whose ISR a broker has left or joined, and names the first.
type isrChange struct {
	count int
	first string
}

// logISRs logs the ISR changes of the partitions that this broker leads, with one line for each follower.
func (n *Node) logISRs(img *image.Image, delta *image.Delta) {
	left, back := map[int32]isrChange{}, map[int32]isrChange{}
	for _, c := range delta.Topics() {
		if c.Old == nil || c.New == nil || c.Old.ID != c.New.ID {
			continue
		}
		for _, i := range c.Partitions() {
			before, now := c.Old.Partition(i), c.New.Partition(i)
			if before == nil || now == nil || now.Leader != n.o.NodeID {
				continue
			}
			for _, id := range now.Replicas {
				was, is := slices.Contains(before.ISR, id), slices.Contains(now.ISR, id)
				if was == is || !before.HasReplica(id) {
					continue
				}
				all := left
				if is {
					all = back
				}
				m := all[id]
				m.count++
				if m.count == 1 {
					m.first = fmt.Sprintf("%s-%d", c.New.Name, i)
				}
				all[id] = m
			}
		}
	}
	for _, id := range slices.Sorted(maps.Keys(left)) {
		args := []any{"node", id, "partitions", left[id].count, "first", left[id].first}
		b := img.Broker(id)
		running := b != nil && !b.Fenced && !b.InControlledShutdown
		if running && !slices.Contains(delta.Brokers(), id) {
			n.o.Logger.Warn("a running broker has left the in-sync replicas: it lags (replica.lag.time.max.ms), or has lost a disk", args...)
		} else {
			n.notice("a broker has left the in-sync replicas", args...)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(back)) {
		n.notice("a broker is in sync again", "node", id, "partitions", back[id].count, "first", back[id].first)
	}
}
