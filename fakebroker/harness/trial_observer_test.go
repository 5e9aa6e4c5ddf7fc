package harness_test

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/ottla-kafka/ottla/fakebroker/internal/hooks"
	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	raftinvariants "github.com/ottla-kafka/ottla/fakebroker/internal/raft/invariants"
	raftmachine "github.com/ottla-kafka/ottla/fakebroker/internal/raft/machine"
	"github.com/ottla-kafka/ottla/fakebroker/internal/replica"
	replicainvariants "github.com/ottla-kafka/ottla/fakebroker/internal/replica/invariants"
	"github.com/ottla-kafka/ottla/fakebroker/internal/replica/machine"
	"github.com/ottla-kafka/ottla/fakebroker/internal/storage"
)

// observer feeds each step of all brokers to the simulations' invariant checkers. Real brokers must thus keep the same
// invariants: R1 to R10 of the quorum, and those of replication for logs, leaders and high watermarks. The history
// covers what clients saw.
type observer struct {
	tr       *seededRun
	quorum   *raftinvariants.Checker
	replicas *replicainvariants.Checker

	// lossy lists topics that lose records on purpose, so no checker watches them. Set it before the brokers start.
	lossy []string

	mu      sync.Mutex
	image   *image.Image // the newest
	starts  int
	logs    map[replicaAt]*replica.Partition
	reached map[string]bool
}

type replicaAt struct {
	machine.Key
	broker int32
}

func newObserver(tr *seededRun, lossy bool) *observer {
	var first sync.Once // one broken promise breaks many more
	o := &observer{tr: tr, lossy: []string{scratch}, image: image.Empty(), logs: map[replicaAt]*replica.Partition{}, reached: map[string]bool{},
		quorum:   raftinvariants.New(func(p raftinvariants.Invariant, text string) { first.Do(func() { tr.find("%s: %s", p, text) }) }),
		replicas: replicainvariants.New(func(p replicainvariants.Invariant, text string) { first.Do(func() { tr.find("%s: %s", p, text) }) })}
	o.replicas.Unsafe = lossy
	return o
}

func (o *observer) reach(point string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.reached[point] = true
}

// watched is one process of a broker.
type watched struct {
	*observer
	broker  int32
	life    int
	reading chan struct{} // one slot: held while a log is read
}

func (o *observer) watch(broker int32) hooks.Watchers {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.starts++
	w := &watched{o, broker, o.starts, make(chan struct{}, 1)}
	return hooks.Watchers{Quorum: w, Replicas: w, Metadata: w.metadata}
}

// Started implements raft.Observer.
func (w *watched) Started(who raftmachine.Replica, e *raftmachine.Election, log *raftmachine.History, read func(int64) []byte) {
	w.quorum.Started(who, e, log, read)
}

// Truncating implements raft.Observer.
func (w *watched) Truncating(who raftmachine.Replica, offset int64) { w.quorum.Truncating(who, offset) }

// Stepped implements raft.Observer.
func (w *watched) Stepped(who raftmachine.Replica, m *raftmachine.Machine, ev raftmachine.Event, e *raftmachine.Effects, next raftmachine.Event) {
	w.quorum.Stepped(who, m, ev, e, next)
	if f, ok := ev.(raftmachine.Fetched); ok && f.Whole {
		w.reach("a snapshot of the metadata is fetched")
	}
	if e.Truncate != nil {
		w.reach("the metadata log is truncated")
	}
	if e.Election != nil && e.Election.Leader == who.ID && e.Election.Epoch > 1 {
		w.tr.note("controller %d in epoch %d", who.ID, e.Election.Epoch)
		w.reach("another controller")
	}
}

// metadata checks an image. The first broker that has it reports the controller's decisions.
func (w *watched) metadata(img *image.Image) {
	offset, _ := img.Offset()
	hash, err := img.Hash()
	if err != nil {
		w.tr.find("R9: %v", err)
	}
	w.quorum.Applied(raftmachine.Replica{ID: w.broker}, offset, hash)
	w.mu.Lock()
	defer w.mu.Unlock()
	old := w.image
	if known, _ := old.Offset(); offset <= known {
		return
	}
	w.image = img
	for _, t := range image.Between(old, img).Topics() {
		if t.New == nil {
			w.tr.note("%s is deleted", t.Name())
			continue
		}
		for _, i := range t.Partitions() {
			w.changed(t.New, cmp.Or(t.Old.Partition(i), &image.Partition{PartitionEpoch: -1}), t.New.Partition(i))
		}
	}
	for _, b := range img.Brokers() {
		w.replicas.Registered(b.ID)
	}
}

// changed takes a decision about a partition. mu is held.
func (o *observer) changed(t *image.Topic, was, is *image.Partition) {
	if was.PartitionEpoch == is.PartitionEpoch {
		return
	}
	key, name := machine.Key{Topic: t.ID, Index: is.ID}, fmt.Sprint(t.Name, "-", is.ID)
	o.tr.note("%s: leader %d in epoch %d, replicas %v, in sync %v, eligible %v", name, is.Leader, is.LeaderEpoch, is.Replicas, is.ISR, is.ELR)
	o.replicas.Name(key, name)
	for epoch := was.PartitionEpoch; epoch < is.PartitionEpoch; epoch++ { // an image may have several changes
		o.replicas.Decided(key, epoch, machine.Registration{Leader: is.Leader, LeaderEpoch: is.LeaderEpoch, PartitionEpoch: epoch + 1, Replicas: is.Replicas, ISR: is.ISR})
	}
	elected := is.Leader != was.Leader && is.Leader != image.NoLeader
	for point, reached := range map[string]bool{
		"another leader":              elected,
		"another leader of " + t.Name: elected,
		"no leader":                   is.Leader == image.NoLeader,
		"an eligible replica leads":   elected && slices.Contains(was.ELR, is.Leader),
		"the last known leader leads": elected && len(was.ISR)+len(was.ELR) == 0,
		"too few replicas in sync":    len(is.ISR) == 1,
		"a replica is in sync again":  len(is.ISR) > len(was.ISR),
		"a replica has moved":         len(is.Replicas) < len(was.Replicas),
		"a reassignment is replaced":  len(was.AddingReplicas) > 0 && len(is.RemovingReplicas) > 0 && !slices.Equal(was.Replicas, is.Replicas),
	} {
		if reached && was.PartitionEpoch >= 0 {
			o.reached[point] = true
		}
	}
}

// Wrote implements replica.Observer.
func (w *watched) Wrote(p *replica.Partition, copied []byte) {
	w.reading <- struct{}{}
	defer func() { <-w.reading }()
	at, end, known := replicaAt{p.Key, w.broker}, p.Log.LogEndOffset(), w.replicas.End(p.Key, w.broker)
	w.mu.Lock()
	opened, newest := w.logs[at] != p, w.image.Topic(p.Topic).Partition(p.Key.Index)
	w.logs[at] = p
	w.mu.Unlock()
	switch {
	case slices.Contains(w.lossy, p.Topic):
	case end < known && opened:
		w.reach("a log has lost records")
		w.replicas.Restarted(p.Key, w.broker, end)
	case end < known:
		w.reach("a log is truncated")
		w.replicas.Truncated(p.Key, w.broker, end)
	case end > known && copied != nil:
		w.replicas.Appended(p.Key, w.broker, copied)
	case end > known:
		if p.Registration().Leader == w.broker && newest.Leader != w.broker {
			w.reach("an old leader appends")
		}
		w.replicas.Appended(p.Key, w.broker, batchesOf(p.Log, known))
	}
}

// batchesOf returns a log from an offset on, as far as it can be read.
func batchesOf(log *storage.Log, from int64) (all []byte) {
	for from < log.LogEndOffset() {
		data, err := log.Read(from, 1<<20, storage.BoundLogEnd, true)
		if err != nil || data.Records.Len == 0 {
			break
		}
		more, err := data.AppendBatches(all)
		if err != nil {
			break
		}
		all, from = more, data.NextOffset
	}
	return all
}

// Decided implements replica.Observer.
func (w *watched) Decided(p *replica.Partition, m *machine.Partition, e machine.Effects) {
	if e.EpochBegan {
		w.tr.several.keeper.leads(p, w.broker)
	}
	if slices.Contains(w.lossy, p.Topic) {
		return
	}
	if e.EpochBegan {
		_, stable, high, _ := p.Log.Offsets()
		w.replicas.Leads(p.Key, w.broker, w.life, m.Registration().LeaderEpoch, high)
		if stable < high {
			w.reach("a leader inherits an open transaction")
		}
	}
	if e.Watermark != 0 {
		w.replicas.Moved(p.Key, w.broker, m, e.Watermark, 2)
	}
}

// unequal names a replica that has other bytes or other offsets than its leader.
func (o *observer) unequal() string {
	o.mu.Lock()
	img, logs := o.image, maps.Clone(o.logs)
	o.mu.Unlock()
	for _, name := range trialTopics {
		t := img.Topic(name)
		for i := range t.Count() {
			key, p := machine.Key{Topic: t.ID, Index: i}, t.Partition(i)
			for _, id := range p.Replicas {
				a, b := logs[replicaAt{key, p.Leader}], logs[replicaAt{key, id}]
				if a == nil || b == nil {
					return fmt.Sprintf("%s-%d has no log at broker %d or %d", name, i, p.Leader, id)
				}
				if o.replicas.Unsafe && slices.Contains(o.lossy, name) && hangsInOne(a.Log, b.Log) {
					continue
				}
				if x, y := endsOf(a.Log), endsOf(b.Log); x != y || !slices.Contains(o.lossy, name) && !bytes.Equal(batchesOf(a.Log, 0), batchesOf(b.Log, 0)) {
					return fmt.Sprintf("%s-%d differs at leader %d (offsets %s) and broker %d (%s)", name, i, p.Leader, x, id, y)
				}
			}
		}
	}
	return ""
}

// endsOf leaves out where a log starts: see keeper.differs.
func endsOf(log *storage.Log) string {
	_, stable, high, end := log.Offsets()
	return fmt.Sprint(stable, high, end)
}
