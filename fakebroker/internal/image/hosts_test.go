package image_test

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	. "github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/logrecord"
	"github.com/ottla-kafka/ottla/wire"
)

// The index of what a broker holds says the same as a walk over all partitions, whatever happened to them.
func TestTheIndexOfBrokersAgreesWithAWalk(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	img := Empty()
	some := func(n int) (ids []int32) {
		for _, id := range r.Perm(5)[:n] {
			ids = append(ids, int32(id))
		}
		return ids
	}
	change := func(topic wire.UUID, n int32) Record {
		c := logrecord.NewPartitionChangeRecord()
		c.TopicId, c.PartitionId = topic, n
		switch r.IntN(4) {
		case 0:
			c.Leader = int32(r.IntN(6)) - 1
		case 1:
			c.Replicas = some(1 + r.IntN(4))
		case 2:
			c.EligibleLeaderReplicas = some(r.IntN(3))
		case 3:
			return Record{Record: &logrecord.ClearElrRecord{}}
		}
		return Record{Record: c, Version: 2}
	}
	for range 300 {
		var records []Record
		topic := r.IntN(6)
		if old := img.TopicByID(id(topic)); old == nil {
			records = append(records, topicRecord(topic))
			for n := range 1 + r.IntN(4) {
				records = append(records, partitionRecord(topic, n))
			}
		} else if r.IntN(10) == 0 {
			records = append(records, Record{Record: &logrecord.RemoveTopicRecord{TopicId: old.ID}})
		} else {
			for range 1 + r.IntN(5) {
				records = append(records, change(old.ID, int32(r.IntN(len(old.Partitions)))))
			}
		}
		img, _ = apply(t, img, records...)
		for broker := NoLeader; broker < 6; broker++ {
			topics, leads := walk(img, broker)
			require.Equal(t, topics, img.TopicsOn(broker))
			require.Equal(t, leads, img.Leads(broker))
		}
	}
}

func walk(img *Image, broker int32) (topics []*Topic, leads bool) {
	for t := range img.Topics() {
		holds := false
		for _, p := range t.Partitions {
			leads = leads || p.Leader == broker
			holds = holds || slices.Contains(p.Replicas, broker) || slices.Contains(p.ELR, broker) || broker == NoLeader && p.Leader == NoLeader
		}
		if holds {
			topics = append(topics, t)
		}
	}
	slices.SortFunc(topics, func(a, b *Topic) int { return a.ID.Compare(b.ID) })
	return topics, leads
}
