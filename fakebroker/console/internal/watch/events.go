package watch

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// maxEvents is how many events are kept for the cluster, and for each group.
const maxEvents = 100

// Event is a change in the cluster or a group, described for people.
type Event struct {
	At     time.Time `json:"time"`
	Text   string    `json:"text"`
	Detail string    `json:"detail,omitempty"`
	Mark   bool      `json:"-"` // charts show it
}

func remember(list []Event, more ...Event) []Event {
	list = append(list, more...)
	return list[max(0, len(list)-maxEvents):]
}

// changes groups names by the change that happened to them, so a failed broker causes a few events and not thousands. A
// key has the form "topic|deleted": a noun, a bar, and the rest of the sentence.
type changes map[string][]string

func (c changes) add(name, sentence string, args ...any) {
	key := fmt.Sprintf(sentence, args...)
	c[key] = append(c[key], name)
}

func (c changes) events(now time.Time) (all []Event) {
	for _, key := range slices.Sorted(maps.Keys(c)) {
		names := c[key]
		noun, rest, _ := strings.Cut(key, "|")
		if len(names) > 1 {
			noun += "s"
		}
		e := Event{At: now, Text: fmt.Sprint(len(names), " ", noun, " ", rest)}
		if n := len(names); n > 4 {
			names = append(names[n-4:], "…") // internal topics sort first
		}
		e.Detail = strings.Join(names, ", ")
		all = append(all, e)
	}
	return all
}

func clusterEvents(old, next *State) (all []Event) {
	if old.Since != next.Since {
		return nil // polling was interrupted, so the time of a change is unknown
	}
	words := map[string]string{Running: "is in the cluster", Silent: "does not respond", Absent: "left the cluster"}
	for _, b := range next.Brokers {
		if before := old.Broker(b.ID); before == nil || before.State != b.State {
			all = append(all, Event{At: next.At, Text: fmt.Sprintf("broker %d %s", b.ID, words[b.State]), Mark: b.State != Silent})
		}
	}
	c := changes{}
	for _, t := range old.Topics {
		if now := next.Topic(t.Name); now == nil || now.ID != t.ID {
			c.add(t.Name, "topic|deleted")
		}
	}
	for _, t := range next.Topics {
		before := old.Topic(t.Name)
		if before == nil || before.ID != t.ID {
			c.add(t.Name, "topic|created")
			continue
		}
		for _, p := range t.Partitions {
			if was := before.Partition(p.ID); was == nil || was.Leader != p.Leader || !slices.Equal(was.ISR, p.ISR) {
				c.partition(fmt.Sprint(t.Name, "-", p.ID), was, p)
			}
		}
	}
	return append(all, c.events(next.At)...)
}

func (c changes) partition(name string, was *Partition, p Partition) {
	switch {
	case was == nil:
		c.add(name, "partition|added")
		return
	case was.Leader == p.Leader:
	case p.Leader < 0:
		c.add(name, "partition|went offline")
	case was.Leader < 0:
		c.add(name, "partition|came back on broker %d", p.Leader)
	default:
		c.add(name, "leader|moved from broker %d to %d", was.Leader, p.Leader)
	}
	for _, id := range p.Replicas {
		if before, now := slices.Contains(was.ISR, id), slices.Contains(p.ISR, id); before && !now {
			c.add(name, "replica|of broker %d left the ISR", id)
		} else if now && !before {
			c.add(name, "replica|of broker %d joined the ISR", id)
		}
	}
}

func quorumEvents(old, next Quorum, now time.Time) []Event {
	if old.Nodes == nil || next.Epoch <= old.Epoch {
		return nil
	}
	return []Event{{At: now, Text: fmt.Sprintf("node %d was elected as controller", next.Leader), Detail: fmt.Sprint("epoch ", next.Epoch)}}
}

// groupEvents returns the causes of rebalances, as far as a client can see them. Kafka does not report why a member is
// gone.
func groupEvents(old, next *Group, now time.Time) (all []Event) {
	if old.Members == nil {
		return nil
	}
	add := func(text, detail string) { all = append(all, Event{now, text, detail, text != "balanced"}) }
	before := map[string]Member{}
	for _, m := range old.Members {
		before[m.ID] = m
	}
	for _, m := range next.Members {
		if was, ok := before[m.ID]; !ok {
			add("member joined", m.ID)
		} else if was.topics != nil && m.topics != nil && !slices.Equal(was.topics, m.topics) {
			add("subscription changed", m.ID)
		}
		delete(before, m.ID)
	}
	for _, id := range slices.Sorted(maps.Keys(before)) {
		add("member left or timed out", id)
	}
	rebalanced := next.State != old.State || next.epoch != old.epoch
	if len(all) == 0 && old.State == "Stable" && rebalanced {
		add("rebalance with the same members", "")
	}
	if next.State == "Stable" && (len(all) > 0 || old.State != next.State) {
		add("balanced", "")
	}
	return all
}
