//go:build explore

package deploys

import (
	"bytes"
	"math/rand/v2"
	"strconv"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
)

// backlogBytes is the size of a partition's backlog. Each codec leaves more than a third of it. A consumer treats a few
// small batches as live traffic, so it must be large enough to be decompressed ahead of the reader.
const backlogBytes = 576 << 10

var codecs = []producer.Codec{producer.None, producer.Gzip, producer.Snappy, producer.LZ4, producer.Zstd}

// batching is how the input is written while a release runs. The zero value has the producer's defaults.
type batching struct {
	Codec    producer.Codec
	PerBatch int // the most records in a batch
}

// withBatches gives half of the programs codecs, batch sizes, memory budgets and outages. It has dice of its own, so
// that a seed keeps the rest of its program. It must follow withSetAside, whose bytes it fits into the budget.
func (p program) withBatches(seed uint64) program {
	d := dice{rand.New(rand.NewPCG(seed, 4))}
	if !d.oneIn(2) {
		return p
	}

	for i := range p.Releases {
		r := &p.Releases[i]
		r.Input.Codec = pick(d, codecs...)
		r.Input.PerBatch = pick(d, 1, 1, 2, 3)
		r.Budget = pick(d, 0, 0, 1<<20, 4<<20, 32<<20) // a backlog does not fit into the first budget
		if r.Budget > 0 {
			r.Aside = min(r.Aside, r.Budget/4)
		}
		r.Backlog = pick(d, 0, 24, 48)
		if d.oneIn(4) { // otherwise few backlogs would meet that option
			r.Options = append(r.Options, "ReuseMemory")
		}
	}
	return p
}

func (b batching) options() []producer.Option {
	if b == (batching{}) {
		return nil
	}
	return []producer.Option{producer.Compression(b.Codec), producer.BatchSize(backlogBytes)}
}

// endsBatch reports whether a batch ends after so many records of a partition.
func (b batching) endsBatch(records int) bool { return b.PerBatch > 0 && records%b.PerBatch == 0 }

// outage kills all pods, and lets one topic get a backlog. It kills their successors in the middle of that backlog,
// when they have batches that are fetched but not yet processed.
func (w *world) outage(r release) {
	w.log("an outage leaves a backlog in %s", r.Topics[0])
	w.stopAll(true)
	w.writeEach(r.Backlog, backlogBytes/r.Backlog, r.Topics[0])
	halfway := make(chan struct{})
	w.locked(func() { w.halfway, w.untilHalfway = halfway, r.Backlog })
	w.startAll(r)
	select {
	case <-halfway:
	case <-time.After(settleTime): // a key that is down may stop each partition before that
	case <-w.ctx.Done():
	}

	w.log("the pods are killed again")
	w.stopAll(true)
	w.startAll(r)
	sleep(w.ctx, settleTime)
}

func (w *world) startAll(r release) {
	for pod := range w.pods {
		w.startPod(pod, r)
	}
}

// noteBacklog counts a delivery for outage. It returns the least time that the record takes, because no kill could
// interrupt a backlog that takes none.
func (w *world) noteBacklog(in *record) time.Duration {
	if in.padding == 0 {
		return 0
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.untilHalfway--
	if w.untilHalfway == 0 {
		close(w.halfway)
	}
	return ms
}

// filler is the source of all padding. Random letters and spaces take turns, so each codec halves it, roughly.
var filler = sync.OnceValue(func() []byte {
	d := dice{rand.New(rand.NewPCG(0, 0))}
	text := bytes.Repeat([]byte(" "), 2*backlogBytes)
	for i := range text {
		if i%64 < 32 {
			text[i] = byte('!' + d.IntN(94))
		}
	}
	return text
})

// value is the record's id, and its padding after a colon. Neighbours have different parts of the filler.
func (in *record) value() []byte {
	id := []byte(strconv.Itoa(in.id))
	if in.padding == 0 {
		return id
	}
	from := in.id * in.padding % backlogBytes
	return append(append(id, ':'), filler()[from:from+in.padding]...)
}

// checkValue finds memory that the consumer has used for another batch while a handler still had the record.
func (w *world) checkValue(m *member, in *record, r consumer.Record) {
	if !bytes.Equal(r.Value, in.value()) {
		w.fail("a record has another value than was written", "%s: %v@%d", m.name, in.TopicPartition, in.offset)
	}
}
