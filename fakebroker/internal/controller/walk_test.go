package controller

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/logrecord"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/message"
)

// TestWhateverHappensPartitionsStayWhole has brokers come and go while leaders change ISRs and administrators move partitions, and looks at each record.
func TestWhateverHappensPartitionsStayWhole(t *testing.T) {
	reached := make(map[string]int)
	for seed := range uint64(50) {
		w := &walk{script: script{t: t}, r: rand.New(rand.NewPCG(seed, 1)), seed: seed, leaders: make(map[term]int32), targets: make(map[term][]int32), reached: reached}
		w.cluster([]string{"brokers=4", "dirs=2"})
		w.c.opts.Rand = w.r.IntN
		w.c.Activate(w.now, w.img)
		for range 250 {
			w.step()
		}
		w.finishReassignments()
		w.rebuild()
	}
	for _, what := range []string{"leaderless", "unclean", "from ELR", "reassigned", "at the target", "fenced by time"} {
		require.NotZero(t, reached[what], "never seen: %s; seen: %v", what, reached)
	}
}

type walk struct {
	script
	r       *rand.Rand
	seed    uint64
	leaders map[term]int32
	targets map[term][]int32 // of each partition's last reassignment, unless it was cancelled; without an epoch
	reached map[string]int
	topics  int
	inSync  []int32 // who a leader has just said to be in sync
}

// term is a leader epoch of a partition.
type term struct {
	topic     wire.UUID
	partition int32
	epoch     int32
}

func (w *walk) step() {
	w.now = w.now.Add(time.Duration(w.r.IntN(700)) * time.Millisecond)
	for !w.c.Deadline().After(w.now) {
		r := w.c.Tick(w.now, View{Image: w.img, NextOffset: w.offset})
		if len(r.Records) > 0 && r.Why[0] == 'b' {
			w.reached["fenced by time"]++
		}
		w.check(r, false)
	}
	id := int32(1 + w.r.IntN(4))
	unclean := false
	w.inSync = nil
	var req message.Request
	switch dice := w.r.IntN(20); {
	case dice < 6:
		beat := w.heartbeat(id)
		beat.WantShutDown = w.r.IntN(12) == 0
		if w.r.IntN(25) == 0 {
			beat.OfflineLogDirs = []wire.UUID{logDir(id, 0)}
		}
		req = beat
	case dice < 8:
		req = w.registration(id, []int64{-1, w.img.Broker(id).Epoch}[w.r.IntN(2)])
	case dice < 10 && w.topics < 12:
		w.topics++
		create := message.NewCreateTopicsRequest()
		create.Topics = []message.CreatableTopic{{Name: fmt.Sprint("t", w.topics), NumPartitions: int32(1 + w.r.IntN(3)), ReplicationFactor: int16(1 + w.r.IntN(4)),
			Configs: []message.CreatableTopicConfig{{Name: "min.insync.replicas", Value: new(fmt.Sprint(1 + w.r.IntN(3)))}}}}
		req = create
	case w.topics == 0:
		return
	case dice < 16:
		req = w.alterISR()
	case dice < 18:
		req = w.reassignment()
	default:
		elect := &message.ElectLeadersRequest{ElectionType: int8(w.r.IntN(2))}
		unclean = elect.ElectionType == electUnclean
		req = elect
	}
	if req != nil {
		w.check(w.must(req), unclean)
	}
}

func (w *walk) anyPartition() (*image.Topic, *image.Partition) {
	t := w.img.Topic(fmt.Sprint("t", 1+w.r.IntN(w.topics)))
	if t == nil {
		return nil, nil
	}
	return t, t.Partitions[w.r.IntN(len(t.Partitions))]
}

func (w *walk) alterISR() message.Request {
	t, p := w.anyPartition()
	if t == nil || p.Leader < 0 {
		return nil
	}
	return w.propose(t, p, slices.DeleteFunc(slices.Clone(p.Replicas), func(id int32) bool {
		return id != p.Leader && (!w.img.Broker(id).Active() || w.r.IntN(4) == 0)
	}))
}

func (w *walk) propose(t *image.Topic, p *image.Partition, isr []int32) message.Request {
	requested := message.AlterPartitionRequestPartitionData{PartitionIndex: p.ID, LeaderEpoch: p.LeaderEpoch, PartitionEpoch: p.PartitionEpoch, NewIsr: isr}
	w.inSync = isr
	return &message.AlterPartitionRequest{BrokerId: p.Leader, BrokerEpoch: w.img.Broker(p.Leader).Epoch,
		Topics: []message.AlterPartitionRequestTopicData{{TopicId: t.ID, Partitions: []message.AlterPartitionRequestPartitionData{requested}}}}
}

func (w *walk) reassignment() message.Request {
	t, p := w.anyPartition()
	if t == nil {
		return nil
	}
	to := message.ReassignablePartition{PartitionIndex: p.ID}
	if w.r.IntN(3) > 0 {
		for _, n := range w.r.Perm(4)[:1+w.r.IntN(4)] {
			to.Replicas = append(to.Replicas, int32(n+1))
		}
	}
	w.targets[term{topic: t.ID, partition: p.ID}] = to.Replicas
	return &message.AlterPartitionReassignmentsRequest{AllowReplicationFactorChange: true,
		Topics: []message.ReassignableTopic{{Name: t.Name, Partitions: []message.ReassignablePartition{to}}}}
}

// finishReassignments has all replicas catch up, where their brokers run. Each reassignment must end then, at its last target.
func (w *walk) finishReassignments() {
	for _, t := range sortedTopics(w.img) {
		for _, p := range t.Partitions {
			if p.Leader < 0 || slices.ContainsFunc(p.Replicas, func(id int32) bool { return !canLead(w.img, p, id) }) {
				continue
			}
			if len(p.ISR) < len(p.Replicas) {
				w.check(w.must(w.propose(t, p, p.Replicas)), false)
			}
			now := w.img.TopicByID(t.ID).Partition(p.ID)
			require.Empty(w.t, slices.Concat(now.AddingReplicas, now.RemovingReplicas), "seed %d: the reassignment does not end: %+v", w.seed, *now)
			if target := w.targets[term{topic: t.ID, partition: p.ID}]; target != nil {
				require.Equal(w.t, target, now.Replicas, "seed %d: the reassignment has ended elsewhere", w.seed)
				w.reached["at the target"]++
			}
		}
	}
}

// check applies the records one by one.
func (w *walk) check(r Result, unclean bool) {
	for n, rec := range r.Records {
		before := w.img
		w.apply(r.Records[n:n+1], false)
		switch x := rec.Record.(type) {
		case *logrecord.PartitionChangeRecord:
			w.checkChange(before, before.TopicByID(x.TopicId).Partition(x.PartitionId), x, unclean)
		case *logrecord.BrokerRegistrationChangeRecord:
			require.NotEqual(w.t, before.Broker(x.BrokerId), w.img.Broker(x.BrokerId), "seed %d: without effect: %+v", w.seed, x)
		}
	}
	for topic := range w.img.Topics() {
		for _, p := range topic.Partitions {
			w.checkPartition(topic, p)
		}
	}
}

func (w *walk) checkChange(i *image.Image, old *image.Partition, x *logrecord.PartitionChangeRecord, unclean bool) {
	next := w.img.TopicByID(x.TopicId).Partition(x.PartitionId)
	context := []any{"seed %d: %+v to %+v by %+v", w.seed, old, next, x}
	same := *next
	same.PartitionEpoch = old.PartitionEpoch
	require.NotEqual(w.t, *old, same, context...) // no record without effect
	require.Equal(w.t, old.PartitionEpoch+1, next.PartitionEpoch, context...)
	if old.Leader != next.Leader {
		require.Equal(w.t, old.LeaderEpoch+1, next.LeaderEpoch, context...)
	}
	if len(old.AddingReplicas) > 0 && len(next.AddingReplicas) == 0 {
		w.reached["reassigned"]++
	}
	if next.Leader == old.Leader || next.Leader == image.NoLeader || slices.Contains(old.ISR, next.Leader) || slices.Contains(w.inSync, next.Leader) {
		return
	}
	if slices.Contains(old.ELR, next.Leader) && next.LeaderRecoveryState == old.LeaderRecoveryState {
		w.reached["from ELR"]++
		return
	}
	w.reached["unclean"]++
	require.Equal(w.t, recovering, next.LeaderRecoveryState, context...)
	last := len(old.ISR) == 0 && slices.Equal(old.LastKnownELR, []int32{next.Leader})
	require.True(w.t, unclean || last, context...)
}

// checkPartition looks at a partition between two changes.
func (w *walk) checkPartition(t *image.Topic, p *image.Partition) {
	now := term{t.ID, p.ID, p.LeaderEpoch}
	first, seen := w.leaders[now]
	w.leaders[now] = p.Leader
	why := ""
	switch {
	case hasDuplicates(p.Replicas) || len(p.Directories) != len(p.Replicas):
		why = "replicas"
	case hasDuplicates(p.ISR) || !containsAll(p.Replicas, p.ISR):
		why = "the ISR is no part of the replicas"
	case hasDuplicates(p.ELR) || slices.ContainsFunc(p.ELR, func(id int32) bool { return slices.Contains(p.ISR, id) }):
		why = "eligible leaders are others than those in sync"
	case len(except(p.AddingReplicas, p.RemovingReplicas)) < len(p.AddingReplicas):
		why = "a replica is added and removed"
	case p.Leader != image.NoLeader && !slices.Contains(p.ISR, p.Leader):
		why = "the leader is not in sync"
	case p.Leader == image.NoLeader && slices.ContainsFunc(p.ISR, func(id int32) bool { return canLead(w.img, p, id) }):
		why = "somebody in sync could lead"
	case seen && first != p.Leader:
		why = "two leaders in one epoch"
	}
	if why != "" {
		w.t.Fatalf("seed %d: %s: %s %+v", w.seed, why, t.Name, *p)
	}
	if p.Leader == image.NoLeader {
		w.reached["leaderless"]++
	}
}

// rebuild replays the image as a checkpoint would.
func (w *walk) rebuild() {
	d := image.NewDelta(image.Empty())
	for rec := range w.img.Records() {
		require.NoError(w.t, d.Apply(w.offset, 1, rec))
	}
	again := d.Image()
	want, err := w.img.Hash()
	require.NoError(w.t, err)
	got, err := again.Hash()
	require.NoError(w.t, err)
	require.Equal(w.t, want, got, "seed %d", w.seed)
	for id := image.NoLeader; id < 5; id++ {
		require.Equal(w.t, len(w.img.TopicsOn(id)), len(again.TopicsOn(id)), "seed %d, broker %d", w.seed, id)
		require.Equal(w.t, w.img.Leads(id), again.Leads(id), "seed %d, broker %d", w.seed, id)
	}
}
