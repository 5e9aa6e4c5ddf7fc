//go:build explore

package sdk

import (
	"context"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
)

// topic is what the explorer knows of a topic. Only the goroutine of the steps changes it, with world.mu.
type topic struct {
	name       string
	partitions int
	configs    map[string]string
	life       int       // how often it was deleted
	deleted    time.Time // zero while it exists
	logs       map[int32][]*input
}

func (t *topic) exists() bool { return t.deleted.IsZero() }

// writtenLife is the oldest life that a record can reach if it is sent now. A broker may not know of a deletion yet.
func (t *topic) writtenLife() int {
	if t.exists() {
		return t.life
	}
	return t.life - 1
}

func (t *topic) partition(i int32) client.TopicPartition {
	return client.TopicPartition{Topic: t.name, Partition: i}
}

// selected returns the partitions that a step is about.
func (t *topic) selected(s step) (list []client.TopicPartition) {
	for i := range t.partitions {
		if s.All || i == s.Part%t.partitions {
			list = append(list, t.partition(int32(i)))
		}
	}
	return list
}

func (w *world) topic(s step) *topic {
	if s.Output {
		return &w.output
	}
	return &w.input
}

// create places the replicas itself, so that a program means the same in each run. first leads partition 0.
func (w *world) create(first int32, topics ...*topic) {
	var specs []admin.NewTopic
	for _, t := range topics {
		spec := admin.NewTopic{Name: t.name, Assignment: map[int32][]int32{}, Configs: t.configs}
		for i := range int32(t.partitions) {
			spec.Assignment[i] = w.placement(first + i)
		}
		specs = append(specs, spec)
	}
	w.administer("create a topic", func(ctx context.Context, a *admin.Admin) error {
		_, err := a.CreateTopics(ctx, specs...)
		for _, t := range topics {
			if err == nil {
				err = w.k.AwaitTopic(ctx, t.name)
			}
			w.locked(func() { t.deleted, t.logs = time.Time{}, map[int32][]*input{} })
		}
		return err
	})
}

func (w *world) placement(leader int32) (brokers []int32) {
	for i := range int32(w.replicas()) {
		brokers = append(brokers, (leader-1+i)%int32(w.brokers())+1)
	}
	return brokers
}

// recreate deletes a topic. After s.For it creates the topic again, and writes s.N records to each partition.
func (w *world) recreate(s step) {
	t := w.topic(s)
	if !t.exists() {
		return
	}
	w.administer("delete a topic", func(ctx context.Context, a *admin.Admin) error {
		w.locked(func() { t.life, t.deleted, t.logs = t.life+1, time.Now(), nil })
		_, err := a.DeleteTopics(ctx, t.name)
		return err
	})
	w.disturb(s, everyBroker, func() {
		if w.create(w.broker(s), t); !s.Output && s.N > 0 {
			w.write(step{How: "plain", All: true, N: s.N})
		}
	})
}

func (w *world) grow(s step) {
	t := w.topic(s)
	if t.exists() && w.administer("add a partition", func(ctx context.Context, a *admin.Admin) error {
		more := admin.MorePartitions{Topic: t.name, Total: t.partitions + 1, Assignment: [][]int32{w.placement(1)}}
		if _, err := a.CreatePartitions(ctx, more); err != nil {
			return err
		}
		_, err := w.k.AwaitLeader(ctx, t.name, int32(t.partitions))
		return err
	}) {
		w.locked(func() { t.partitions++ })
		w.disturb(s, everyBroker, func() {})
	}
}

// move gives partitions to another leader. Without replicas, their data moves too.
func (w *world) move(s step) {
	t := w.topic(s)
	if !t.exists() {
		return
	}
	w.endOutage()
	ctx, cancel := context.WithTimeout(w.ctx, time.Minute)
	defer cancel()
	list := t.selected(s)
	for _, tp := range list[:min(len(list), 4)] {
		to := w.broker(s)
		if to == w.k.Leader(t.name, tp.Partition) {
			to = to%int32(w.brokers()) + 1
		}
		if !w.Replicated {
			w.must("reassign", w.k.Reassign(ctx, t.name, tp.Partition, to))
		} else if w.must("await replicas", w.k.AwaitISR(ctx, t.name, tp.Partition)) {
			w.must("move a leader", w.k.MoveLeader(ctx, t.name, tp.Partition, to))
		}
	}
	w.disturb(s, everyBroker, func() {})
}

// trim deletes all but the last s.N records of partitions, as retention does.
func (w *world) trim(s step) {
	before := map[client.TopicPartition]int64{}
	for _, tp := range w.input.selected(s) {
		if log := w.input.logs[tp.Partition]; len(log) > s.N {
			before[tp] = log[len(log)-s.N-1].offset + 1
			w.locked(func() { w.input.logs[tp.Partition] = slices.Clone(log[len(log)-s.N:]) })
		}
	}
	if len(before) > 0 && w.administer("delete records", func(ctx context.Context, a *admin.Admin) error {
		_, err := a.DeleteRecords(ctx, before)
		return err
	}) {
		w.disturb(s, everyBroker, func() {})
	}
}
