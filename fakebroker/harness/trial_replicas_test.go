package harness_test

import (
	"fmt"
	"maps"
	"slices"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/replica"
	"github.com/ottla-kafka/ottla/fakebroker/internal/replica/machine"
	"github.com/ottla-kafka/ottla/fakebroker/internal/storage"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/record"
)

// leads looks at a new leader: it must not serve records whose deletion was confirmed.
func (k *keeper) leads(p *replica.Partition, broker int32) {
	// DeleteRecords works even if a full disk rejects the checkpoint.
	if k == nil || p.Topic != trimmed || k.budget == anyPowerCut ||
		slices.ContainsFunc(k.schedule, func(o fakebroker.Outage) bool { return o.Is == fakebroker.FullDisk }) {
		return
	}
	k.mu.Lock()
	current := k.image.Topic(trimmed).Partition(0)
	k.mu.Unlock()
	k.book.Lock()
	defer k.book.Unlock()
	if start := p.Log.LogStartOffset(); current != nil && current.Leader == broker && start < k.deleted {
		k.tr.find("deleted records are back: leader %d starts at %d, the deletion up to %d was confirmed", broker, start, k.deleted)
	}
}

// unequal names an unfinished reassignment, or a replica that looks different from its leader to consumers.
func (k *keeper) unequal() string {
	if k == nil {
		return ""
	}
	k.mu.Lock()
	img, logs := k.image, maps.Clone(k.logs)
	k.mu.Unlock()
	for _, name := range k.lossy {
		t := img.Topic(name)
		for i := range t.Count() {
			key, p := machine.Key{Topic: t.ID, Index: i}, t.Partition(i)
			if len(p.AddingReplicas)+len(p.RemovingReplicas) > 0 || p.Leader == image.NoLeader {
				return fmt.Sprintf("the reassignment of %s-%d does not end: %+v", name, i, *p)
			}
			for _, id := range p.Replicas {
				a, b := logs[replicaAt{key, p.Leader}], logs[replicaAt{key, id}]
				if a == nil || b == nil {
					return fmt.Sprintf("%s-%d has no log at broker %d or %d", name, i, p.Leader, id)
				}
				if how := k.differs(a.Log, b.Log); how != "" {
					return fmt.Sprintf("%s-%d differs at leader %d and broker %d: %s", name, i, p.Leader, id, how)
				}
			}
		}
	}
	return ""
}

// differs compares what consumers get. Each replica compacts in its own time, so only the last value of each key counts. A follower
// may start later than its leader: by its own retention, or by a deletion that it never confirmed while it led.
func (k *keeper) differs(leader, follower *storage.Log) string {
	start := follower.LogStartOffset()
	if k.budget == anyPowerCut && start >= leader.LogStartOffset() && hangsInOne(leader, follower) {
		return ""
	}
	_, stable, high, end := leader.Offsets()
	stable = max(stable, start) // a last stable offset is never below the log start
	if x, y := fmt.Sprint(stable, high, end), endsOf(follower); x != y || start < leader.LogStartOffset() {
		return fmt.Sprintf("offsets %d %s and %d %s", leader.LogStartOffset(), x, start, y)
	}
	x, err := k.lastValues(leader, start)
	if err != nil {
		return err.Error()
	}
	y, err := k.lastValues(follower, start)
	if err != nil {
		return err.Error()
	}
	for _, key := range slices.Sorted(maps.Keys(x)) {
		if x[key] != y[key] {
			return fmt.Sprintf("key %q has %q and %q", key, x[key], y[key])
		}
	}
	for _, key := range slices.Sorted(maps.Keys(y)) {
		if x[key] != y[key] {
			return fmt.Sprintf("key %q is deleted and has %q", key, y[key])
		}
	}
	return ""
}

// hangsInOne reports whether two replicas end at the same offsets, but a lost transaction hangs in only one of them.
// That needs a loss of acknowledged records: the transaction's marker, or its coordinator's state. The other replica
// must have deleted or compacted the transaction's first record, so it cannot know of it. See cmd/ottla/doc.go.
func hangsInOne(a, b *storage.Log) bool {
	_, stableA, highA, endA := a.Offsets()
	_, stableB, highB, endB := b.Offsets()
	if stableA == stableB || highA != highB || endA != endB {
		return false
	}
	if stableA > stableB {
		a, b = b, a
	}
	removed := max(b.LogStartOffset(), b.Compaction().Reached)
	return slices.ContainsFunc(a.ActiveProducers(), func(p storage.ActiveProducer) bool {
		return p.TxnStartOffset >= 0 && p.TxnStartOffset < removed
	})
}

// lastValues reads a log with read_committed.
func (k *keeper) lastValues(log *storage.Log, from int64) (map[string]string, error) {
	values := map[string]string{}
	for {
		data, err := log.Read(from, 1<<20, storage.BoundStable, true)
		if err != nil || data.Records.Len == 0 {
			return values, err
		}
		f := &fetched{}
		for _, t := range data.Aborted {
			f.aborted = append(f.aborted, message.AbortedTransaction{ProducerId: t.ProducerID, FirstOffset: t.FirstOffset})
		}
		if f.records, err = data.AppendBatches(nil); err != nil {
			return nil, err
		}
		if h, err := record.ParseHeader(f.records); err == nil && h.Control() && h.Count == 0 {
			k.reach("a marker is emptied")
		}
		list, _, err := filter{}.visible(f, from)
		if err != nil {
			return nil, err
		}
		for _, r := range list {
			if string(r.Value) == abortedValue && k.budget != anyPowerCut {
				return nil, fmt.Errorf("the aborted record at offset %d is read as committed", r.Offset)
			}
			if values[string(r.Key)] = fmt.Sprintf("%s at %d", r.Value, r.Offset); r.Value == nil {
				delete(values, string(r.Key))
			}
		}
		from = data.NextOffset
	}
}
