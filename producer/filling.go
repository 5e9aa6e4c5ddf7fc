package producer

import "sync"

// A request has one batch of each partition, and Apache Kafka works on one request of a connection at a time. So if the
// brokers take seconds for a request, the time of a transaction depends on the number of its requests, and not on its
// bytes. txn.Session.Transform has all records of a transaction at hand, and uses this file to keep that number low.

// FillBatches makes batches grow as for a distant broker, and keeps them open until they are full. A flush, Drop and a
// lack of memory still release them. It lasts until end is called.
func (t *transactional) FillBatches() (end func()) {
	t.filling.Store(true)
	return func() {
		t.filling.Store(false)
		t.loop.control(func() {})
	}
}

// keepsFilling reports whether FillBatches holds back the machine's Seal effects. A flush releases them only once the
// machine knows all partitions with records, or the others would need a second request.
func (l *loop) keepsFilling() bool {
	if !l.p.filling.Load() || l.p.closed.Load() {
		return false
	}
	callerWaits := l.flushing.reported || l.needsMemory.reported
	return !callerWaits || len(l.doing.changed) > 0
}

// stride returns after how many bytes the sticky partitioner moves on. Under FillBatches, small steps make no more batches,
// and spread a transaction evenly over the leaders.
func (p *Producer) stride() int {
	if p.filling.Load() {
		return min(p.cfg.BatchSize, defaultBatchSize)
	}
	return p.cfg.BatchSize
}

// written is the bytes that the brokers have acknowledged in the latest transaction.
type written struct {
	mu       sync.Mutex
	byLeader map[int32]int // as sent
	byPart   map[*part]int // before compression, which is how a batch is limited
}

// add counts a batch. Only the loop may call it.
func (w *written) add(b *batch) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.byLeader == nil {
		w.byLeader, w.byPart = map[int32]int{}, map[*part]int{}
	}
	w.byLeader[b.part.leader] += b.m.Size
	w.byPart[b.part] += b.plainSize
}

func (w *written) reset() {
	w.mu.Lock()
	defer w.mu.Unlock()
	clear(w.byLeader)
	clear(w.byPart)
}

// Rounds returns how many requests the busiest leader needs for the latest transaction under FillBatches. At 0.5, twice
// the records would still go in one.
func (t *transactional) Rounds() (rounds float64) {
	w := &t.written
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, bytes := range w.byLeader {
		rounds = max(rounds, float64(bytes)/float64(t.requestSize))
	}
	for pt, bytes := range w.byPart {
		full := t.sizes.FullAmong(len(w.byPart), &pt.topic.limit)
		rounds = max(rounds, float64(bytes)/float64(max(full, 1)))
	}
	return rounds
}
