package fakebroker

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/ottla-kafka/ottla/fakebroker/internal/controller"
	"github.com/ottla-kafka/ottla/fakebroker/internal/hooks"
	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/storage"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
)

func init() {
	hooks.DataDir = func(cluster any) string { return cluster.(*Cluster).settings.Dir }
	hooks.Reset = func(ctx context.Context, cluster, snapshot any) error {
		k := cluster.(*Cluster)
		return k.exclusive(ctx, nil, func([]*broker) error { return reset(ctx, k, snapshot.(*Snapshot)) })
	}
}

// reset implements hooks.Reset. The caller holds all life locks. After an error, another reset starts over.
func reset(ctx context.Context, k *Cluster, from *Snapshot) error {
	if err := prepareReset(k); err != nil {
		return err
	}
	if err := k.kill(ctx, k.brokers, ErrStopped); err != nil {
		return err
	}
	k.net.Heal()
	// A client that reconnects early could create a topic of the settings with the default partitions.
	defer k.net.Split(Clients).Heal()
	keepTopicNames(k)
	k.floors = restartJournal(&k.journal, k.floors)
	defer k.journal.begin()
	k.sequences.Reset(k.floors.ProducerID)
	for i, b := range k.brokers {
		b.skew.Store(0)
		err := b.emptyDisk()
		if err == nil && from != nil {
			err = b.loadCopy(from.brokers[i])
		}
		if err != nil {
			return b.named(err)
		}
	}
	if err := k.start(ctx, k.brokers); err != nil {
		return err
	}
	if from == nil {
		return k.furnish(ctx)
	}
	return awaitRaisedEpochs(ctx, k)
}

// prepareReset checks what can be checked while the data is whole, and remembers the cluster id.
func prepareReset(k *Cluster) error {
	first := k.brokers[0]
	if first.closed {
		return errClusterClosed
	}
	if k.clusterID == "" {
		meta, err := storage.ReadMetaProperties(first.fs, first.dirs[0])
		if err != nil {
			return fmt.Errorf("read the cluster id: %w", err)
		}
		k.clusterID = meta.ClusterID
	}
	var errs []error
	for _, dir := range logDirsOnDisk(k.brokers...) {
		_, err := brokerFiles(dir)
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

// emptyDisk deletes the data of a stopped broker.
func (b *broker) emptyDisk() error {
	b.copied, b.resumes = false, false
	for _, dir := range logDirsOnDisk(b) {
		if err := eraseLogDir(dir); err != nil {
			return err
		}
	}
	if b.k.settings.Dir == "" {
		b.charge(nil)
		b.fs = vfs.NewMem()
	}
	return nil
}

// keepTopicNames lets the brokers recognise batches that still have the topic ids from before the reset.
func keepTopicNames(k *Cluster) {
	k.journal.mu.Lock()
	img := reveal[image.Image](k.journal.image)
	k.journal.mu.Unlock()
	if img == nil {
		return
	}
	for t := range img.Topics() {
		k.sequences.KeepTopic(t.ID, t.Name)
	}
}

// keepDeletedTopicNames does the same for topics that are deleted before a reset, as in a test's teardown.
func keepDeletedTopicNames(k *Cluster, delta *image.Delta) {
	if !k.sequences.On() {
		return
	}
	for _, t := range delta.Topics() {
		if t.New == nil {
			k.sequences.KeepTopic(t.Old.ID, t.Old.Name)
		}
	}
}

// restartJournal forgets the metadata and the events. It returns floors above all numbers that clients have seen.
func restartJournal(j *journal, old controller.Floors) controller.Floors {
	j.mu.Lock()
	defer j.mu.Unlock()
	next := controller.Floors{ProducerID: old.ProducerID, LeaderEpoch: max(old.LeaderEpoch, j.leaderEpoch) + 1}
	if img := reveal[image.Image](j.image); img != nil {
		next.ProducerID = max(next.ProducerID, img.NextProducerID())
		for _, p := range allPartitions(img) {
			next.LeaderEpoch = max(next.LeaderEpoch, p.LeaderEpoch+1)
		}
	}
	j.begun = false
	j.events = nil
	j.image, j.epoch = nil, 0
	return next
}

func allPartitions(img *image.Image) (all []*image.Partition) {
	for t := range img.Topics() {
		all = append(all, t.Partitions...)
	}
	return slices.DeleteFunc(all, func(p *image.Partition) bool { return p == nil })
}

// awaitRaisedEpochs waits until all partitions of a snapshot have a leader epoch that no client has seen.
func awaitRaisedEpochs(ctx context.Context, k *Cluster) error {
	k.awaitControllers(ctx)
	stale := func(p *image.Partition) bool { return p.LeaderEpoch < k.floors.LeaderEpoch }
	if err := awaitPartitions(ctx, k, stale); err != nil {
		return fmt.Errorf("raise the leader epochs: %w", err)
	}
	return nil
}
