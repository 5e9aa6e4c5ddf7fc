package fakebroker

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/node"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// Controller returns the broker that is the active controller; 0 if there is none, or it does not run.
func (k *Cluster) Controller() (id int32) {
	if !k.settings.several() {
		if _, err := serverOf(k.brokers[0]); err != nil {
			return 0
		}
		return k.brokers[0].id
	}
	newest := int32(-1)
	for _, b := range k.brokers {
		b.mu.Lock()
		n := reveal[node.Node](b.node)
		b.mu.Unlock()
		if n == nil {
			continue
		}
		if l := n.Metadata().Quorum().Leader(); l.LeaderID == b.id && l.Epoch > newest { // a replaced controller may not know it yet
			id, newest = b.id, l.Epoch
		}
	}
	return id
}

// AwaitController waits until there is an active controller, and returns its broker. After a controller was killed, the
// election takes a few seconds (controller.quorum.fetch.timeout.ms).
func (k *Cluster) AwaitController(ctx context.Context) (id int32, err error) {
	err = k.await(ctx, func() bool { id = k.Controller(); return id != 0 })
	if err != nil {
		return 0, fmt.Errorf("fakebroker: there is no active controller: %w", err)
	}
	return id, nil
}

// Leader returns the broker that leads a partition; 0 if there is none, or it does not run.
func (k *Cluster) Leader(topic string, partition int32) int32 {
	if b := k.leaderOf(topic, partition); b != nil {
		return b.id
	}
	return 0
}

// AwaitLeader waits until a partition has a leader that runs, and returns it. The topic need not exist yet.
func (k *Cluster) AwaitLeader(ctx context.Context, topic string, partition int32) (id int32, err error) {
	defer k.reporter.waiting("a leader of %s-%d", topic, partition)()
	err = k.await(ctx, func() bool { id = k.readyLeader(topic, partition); return id != 0 })
	if err != nil {
		return 0, fmt.Errorf("fakebroker: partition %s-%d has no leader: %w", topic, partition, err)
	}
	return id, nil
}

// readyLeader is like Leader, but returns 0 until that broker has applied its leadership.
func (k *Cluster) readyLeader(topic string, partition int32) int32 {
	b := k.leaderOf(topic, partition)
	if b == nil {
		return 0
	}
	if s, err := serverOf(b); err == nil {
		t := s.Image().Topic(topic)
		if p := t.Partition(partition); p != nil && p.Leader == b.id {
			// The epoch distinguishes this leadership from an earlier one of the same broker.
			if now := newestImage(k).TopicByID(t.ID).Partition(partition); now != nil && now.LeaderEpoch == p.LeaderEpoch {
				return b.id
			}
		}
	}
	return 0
}

// InSync returns the in-sync replicas (ISR) of a partition, including the leader.
func (k *Cluster) InSync(topic string, partition int32) (brokers []int32) {
	if p := newestImage(k).Topic(topic).Partition(partition); p != nil {
		brokers = slices.Sorted(slices.Values(p.ISR))
	}
	return brokers
}

// AwaitISR waits until the in-sync replicas of a partition are exactly these brokers. Without brokers it waits for all
// replicas, as after a Restart.
func (k *Cluster) AwaitISR(ctx context.Context, topic string, partition int32, brokers ...int32) error {
	defer k.reporter.waiting("the in-sync replicas of %s-%d", topic, partition)()
	err := k.await(ctx, func() bool {
		p := newestImage(k).Topic(topic).Partition(partition)
		if p == nil {
			return false
		}
		want := brokers
		if len(want) == 0 {
			want = p.Replicas
		}
		return slices.Equal(slices.Sorted(slices.Values(want)), slices.Sorted(slices.Values(p.ISR)))
	})
	if err != nil {
		return fmt.Errorf("fakebroker: the replicas of %s-%d that are in sync are at the brokers %v: %w", topic, partition, k.InSync(topic, partition), err)
	}
	return nil
}

// Reassign moves a partition to these replicas, with the first as its preferred leader. It waits until the reassignment
// is complete. The leader stays if it is still a replica; see MoveLeader.
func (k *Cluster) Reassign(ctx context.Context, topic string, partition int32, brokers ...int32) error {
	req := message.NewAlterPartitionReassignmentsRequest()
	req.Topics = []message.ReassignableTopic{{Name: topic, Partitions: []message.ReassignablePartition{{PartitionIndex: partition, Replicas: brokers}}}}
	err := atAny(ctx, k, func(ctx context.Context, s *server.Broker) error {
		resp, err := s.Propose(ctx, req)
		if err != nil {
			return err
		}
		response := resp.(*message.AlterPartitionReassignmentsResponse)
		if response.ErrorCode != 0 {
			return coded(response.ErrorCode, response.ErrorMessage)
		}
		row := response.Responses[0].Partitions[0]
		return coded(row.ErrorCode, row.ErrorMessage)
	})
	if err == nil {
		err = k.await(ctx, func() bool {
			p := newestImage(k).Topic(topic).Partition(partition)
			return p != nil && len(p.AddingReplicas)+len(p.RemovingReplicas) == 0 && slices.Equal(p.Replicas, brokers)
		})
	}
	if err != nil {
		return fmt.Errorf("fakebroker: reassign %s-%d to the brokers %v: %w", topic, partition, brokers, err)
	}
	return nil
}

// MoveLeader makes an in-sync replica the leader and the preferred leader of a partition. Clients get
// NOT_LEADER_OR_FOLLOWER from the old leader and continue at the new one.
func (k *Cluster) MoveLeader(ctx context.Context, topic string, partition, broker int32) error {
	p := newestImage(k).Topic(topic).Partition(partition)
	if p == nil {
		return fmt.Errorf("fakebroker: partition %s-%d does not exist", topic, partition)
	}
	if !slices.Contains(p.ISR, broker) {
		return fmt.Errorf("fakebroker: broker %d has no replica of %s-%d that is in sync: those of %v are",
			broker, topic, partition, k.InSync(topic, partition))
	}
	if err := k.Reassign(ctx, topic, partition,
		append([]int32{broker}, slices.DeleteFunc(slices.Clone(p.Replicas), func(id int32) bool { return id == broker })...)...); err != nil {
		return err
	}
	req := message.NewElectLeadersRequest()
	req.TopicPartitions = []message.ElectLeadersRequestTopicPartitions{{Topic: topic, Partitions: []int32{partition}}}
	err := atAny(ctx, k, func(ctx context.Context, s *server.Broker) error {
		resp, err := s.Propose(ctx, req)
		if err != nil {
			return err
		}
		response := resp.(*message.ElectLeadersResponse)
		if response.ErrorCode != 0 {
			return errcode.Code(response.ErrorCode)
		}
		row := response.ReplicaElectionResults[0].PartitionResult[0]
		if err := coded(row.ErrorCode, row.ErrorMessage); err != nil && !errors.Is(err, errcode.ElectionNotNeeded) {
			return err
		}
		return nil
	})
	if err == nil {
		err = k.await(ctx, func() bool { return k.readyLeader(topic, partition) == broker })
	}
	if err != nil {
		return fmt.Errorf("fakebroker: move the leader of %s-%d to broker %d: %w", topic, partition, broker, err)
	}
	return nil
}

// coded returns the error for a code, with the controller's message.
func coded(code int16, text *string) error {
	err := errcode.Code(code).Err()
	if err != nil && text != nil {
		return fmt.Errorf("%w: %s", err, *text)
	}
	return err
}

// leaderOf returns the broker that leads a partition; nil if there is none, or it does not run.
func (k *Cluster) leaderOf(topic string, partition int32) *broker {
	p := newestImage(k).Topic(topic).Partition(partition)
	if p == nil || p.Leader == image.NoLeader {
		return nil
	}
	return k.runningBroker(p.Leader)
}
