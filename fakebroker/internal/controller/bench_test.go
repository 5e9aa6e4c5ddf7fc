package controller

import (
	"fmt"
	"testing"

	"github.com/ottla-kafka/ottla/wire/message"
)

// big is a cluster of three brokers with 10,000 partitions of three replicas in 1,000 topics.
func big(b *testing.B) *script {
	s := &script{t: b}
	s.cluster([]string{"brokers=3"})
	s.apply(s.must(newTopics(0, 500, 10, 3)).Records, false)
	s.apply(s.must(newTopics(500, 1000, 10, 3)).Records, false)
	return s
}

func newTopics(from, to int, partitions int32, factor int16) *message.CreateTopicsRequest {
	r := message.NewCreateTopicsRequest()
	for n := from; n < to; n++ {
		r.Topics = append(r.Topics, message.CreatableTopic{Name: fmt.Sprint("topic-", n), NumPartitions: partitions, ReplicationFactor: factor})
	}
	return r
}

func BenchmarkCreateThousandTopics(b *testing.B) {
	s := &script{t: b}
	s.cluster([]string{"brokers=1"})
	empty, offset, r := s.img, s.offset, newTopics(0, 1000, 1, 1)
	for b.Loop() {
		s.img, s.offset = empty, offset
		s.apply(s.must(r).Records, false)
	}
}

func BenchmarkHeartbeat(b *testing.B) {
	s := big(b)
	beat := s.heartbeat(2)
	for b.Loop() {
		s.must(beat)
	}
}

// A broker with 10,000 replicas in sync dies.
func BenchmarkFence(b *testing.B) {
	s := big(b)
	whole, offset := s.img, s.offset
	beat := s.heartbeat(2)
	beat.WantFence = true
	for b.Loop() {
		s.img, s.offset = whole, offset
		s.apply(s.must(beat).Records, false)
	}
}

// One ISR changes in a cluster with 10,000 partitions.
func BenchmarkAlterPartition(b *testing.B) {
	s := big(b)
	isrs := [2]string{"1,2,3", "1,2"}
	for n := 0; b.Loop(); n++ {
		s.apply(s.must(s.alterPartition([]string{"topic-7:0", isrs[n%2]})).Records, false)
	}
}
