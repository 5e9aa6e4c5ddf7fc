package fakebroker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server"
	"github.com/ottla-kafka/ottla/fakebroker/internal/share"
	"github.com/ottla-kafka/ottla/fakebroker/internal/sharepartition"
	"github.com/ottla-kafka/ottla/fakebroker/internal/wait"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

const sharesTopic = "__share_group_state"

// ShareGroup is the progress of a share group at one moment. Cluster.Group has its members.
type ShareGroup struct {
	ID         string
	Partitions []SharePartition // sorted
	// LostLetters has an error for each time that dead letters could not be written. Each broker keeps its last thousand while it runs.
	LostLetters []error
}

// SharePartition is one partition as a share group sees it.
type SharePartition struct {
	TopicPartition
	Start   int64         // all records below it are finished; -1 until a member fetches
	Records []ShareRecord // from Start to the last delivered record
}

// ShareRecord is the state of one record in a share group.
type ShareRecord struct {
	Offset int64
	State  string    // "available", "acquired", "acknowledged" (accepted), "archiving" or "archived" (given up)
	Count  int       // deliveries so far
	Holder string    // the id of the member that has acquired it
	Until  time.Time // the end of that member's lock
}

// GroupConfig sets a config of a group from the start. Most tests of a queue need this one:
//
//	fakebroker.GroupConfig("billing", "share.auto.offset.reset", "earliest")
func GroupConfig(group, key, value string) Option {
	return func(s *Settings) { s.GroupConfigs = append(s.GroupConfigs, GroupSetting{group, key, value}) }
}

// GroupSetting is one config of one group.
type GroupSetting struct{ Group, Key, Value string }

// configureGroups sets the group configs of the settings.
func (k *Cluster) configureGroups(ctx context.Context) error {
	var errs []error
	for _, g := range k.settings.GroupConfigs {
		errs = append(errs, atAny(ctx, k, func(ctx context.Context, b *server.Broker) error {
			resp, err := b.Propose(ctx, &message.IncrementalAlterConfigsRequest{Resources: []message.IncrementalAlterConfigsRequestAlterConfigsResource{{
				ResourceType: int8(config.GroupResource), ResourceName: g.Group,
				Configs: []message.IncrementalAlterConfigsRequestAlterableConfig{{Name: g.Key, Value: &g.Value}}}}})
			if err != nil {
				return fmt.Errorf("config %s of group %s: %w", g.Key, g.Group, err)
			}
			if row := resp.(*message.IncrementalAlterConfigsResponse).Responses[0]; row.ErrorCode != 0 {
				return fmt.Errorf("config %s of group %s: %w: %s", g.Key, g.Group, errcode.Code(row.ErrorCode), *cmp.Or(row.ErrorMessage, new("")))
			}
			return nil
		}), k.awaitMetadataSync(ctx))
	}
	return errors.Join(errs...)
}

// ShareGroup returns the state of each record that a share group is working on. A group that does not exist has no partitions.
func (k *Cluster) ShareGroup(ctx context.Context, id string) (*ShareGroup, error) {
	var topics map[wire.UUID][]int32
	err := atCoordinator(ctx, k, groupsTopic, id, func(ctx context.Context, b *server.Broker) (err error) {
		topics, err = b.SharedTopics(ctx, id)
		return annotate("group", id, err)
	})
	if err != nil {
		return nil, err
	}
	g := &ShareGroup{ID: id}
	for t := range newestImage(k).Topics() {
		for _, index := range topics[t.ID] {
			p, err := k.sharePartition(ctx, t.Name, share.Key{Group: id, Topic: t.ID, Partition: index})
			if err != nil {
				return nil, err
			}
			g.Partitions = append(g.Partitions, p)
		}
	}
	slices.SortFunc(g.Partitions, func(a, b SharePartition) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	eachServer(k, nil, func(b *server.Broker) {
		g.LostLetters = append(g.LostLetters, b.ShareFetch().LostLetters(id)...)
	})
	return g, nil
}

// sharePartition reads the state from the partition leader or, if that has not loaded it, from the share coordinator.
func (k *Cluster) sharePartition(ctx context.Context, topic string, key share.Key) (SharePartition, error) {
	p := SharePartition{TopicPartition: TopicPartition{topic, key.Partition}}
	var ranges []sharepartition.Range
	look, led := func(s *sharepartition.Partition) { p.Start, ranges = s.Start(), s.Ranges() }, false
	err := atPartition(ctx, k, topic, key.Partition, func(_ context.Context, b *server.Broker) error {
		led = b.ShareFetch().LookAtShare(key, look)
		return nil
	})
	if err == nil && !led {
		err = k.awaitShare(ctx, key, func(s *sharepartition.Partition) bool { look(s); return true })
	}
	for _, r := range ranges {
		for offset := r.First; offset <= r.Last; offset++ {
			p.Records = append(p.Records, ShareRecord{offset, r.State.String(), int(r.Count), r.Member, r.Until})
		}
	}
	return p, err
}

// awaitShare waits until check is true for the state in the share coordinator.
func (k *Cluster) awaitShare(ctx context.Context, key share.Key, check func(*sharepartition.Partition) bool) error {
	if err := k.AwaitTopic(ctx, sharesTopic); err != nil {
		return err
	}
	return atCoordinator(ctx, k, sharesTopic, key.String(), func(ctx context.Context, b *server.Broker) error { return b.AwaitShare(ctx, key, check) })
}

// ExpireLocks expires all acquisition locks of a share group now, as if share.record.lock.duration.ms had passed. The
// records go to the next member that fetches. The previous holders get an error when they acknowledge or renew them.
func (k *Cluster) ExpireLocks(ctx context.Context, group string) error {
	return atAll(ctx, k, func(_ context.Context, b *server.Broker) error {
		b.ShareFetch().ExpireLocks(group)
		return nil
	})
}

// AwaitAccepted waits until a share group has finished all records of a topic, and the broker has stored that. A record is finished
// when it is accepted or given up; DeadLetters has those that were given up. AwaitAccepted also waits for the end of open transactions.
// Records of aborted ones do not count. The group must come to exist, even if the topic is empty.
func (k *Cluster) AwaitAccepted(ctx context.Context, group, topic string) error {
	defer k.reporter.waiting("share group %s to finish all of topic %s", group, topic)()
	if err := k.AwaitTopic(ctx, topic); err != nil {
		return err
	}
	if _, err := k.awaitChecks(ctx, group, groupExists); err != nil {
		return fmt.Errorf("fakebroker: %w: no member has joined", err)
	}
	t := newestImage(k).Topic(topic)
	for index := int32(0); t.Partition(index) != nil; index++ {
		for left, open := "no member has joined", false; left != ""; {
			err := k.awaitShare(ctx, share.Key{Group: group, Topic: t.ID, Partition: index}, func(s *sharepartition.Partition) bool {
				why, isOpen := k.unfinished(ctx, s, topic, index)
				if ctx.Err() != nil { // the check may have been interrupted
					return false
				}
				left, open = why, isOpen
				return left == "" || open
			})
			if err == nil && open {
				err = wait.Sleep(ctx, time.Millisecond)
			}
			if err != nil {
				return fmt.Errorf("fakebroker: await share group %s: %w: %s", group, err, left)
			}
		}
	}
	return nil
}

// unfinished describes the first record that a share group has not finished, or returns "". open means that only
// something outside the group is pending: a leader, replication, or the end of a transaction.
func (k *Cluster) unfinished(ctx context.Context, s *sharepartition.Partition, topic string, index int32) (left string, open bool) {
	log, err := partitionLog(k, topic, index)
	if err != nil {
		return err.Error(), errors.Is(err, errNoLeader)
	}
	pending := unsettled(log)
	next, err := nextRecord(ctx, log, min(max(s.Start(), log.LogStartOffset()), log.HighWatermark()))
	for _, r := range s.Ranges() {
		covers := r.First <= next && next <= r.Last
		finished := r.State == sharepartition.Acknowledged || r.State == sharepartition.Archived
		if err == nil && covers && finished {
			next, err = nextRecord(ctx, log, r.Last+1)
		}
	}
	switch {
	case err != nil:
		return err.Error(), false
	case next < 0 && pending != "":
		return fmt.Sprintf("%s-%d has %s", topic, index, pending), true
	case next < 0:
		return "", false
	case s.Start() < 0:
		return fmt.Sprintf("no record of %s-%d is acknowledged; "+
			"a new group starts at the end, unless its share.auto.offset.reset is earliest (GroupConfig)", topic, index), false
	}
	return fmt.Sprintf("the record at offset %d of %s-%d is not finished", next, topic, index), false
}
