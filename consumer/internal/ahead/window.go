package ahead

import (
	"slices"

	"github.com/ottla-kafka/ottla/wire/record"
)

const (
	// jobBytes is how many compressed bytes a goroutine takes at once, and the least that are worth waking one. The
	// quickest codec needs some 50 µs for them, which is several times the cost of the wake-up.
	jobBytes = 32 << 10

	// wasteShare is how many bytes the reader must read for each byte that is decompressed in vain. Seeks, lost
	// partitions and batches that outgrow their reservation all cause such waste. A program that seeks all the time
	// would otherwise decompress a whole window for a few records.
	wasteShare = 16
	// staleAfter is how many windows the reader may read elsewhere before a source's batches are dropped. Run pauses a
	// partition whenever its buffer is full, and is soon back. A long pause must not occupy the window for ever.
	staleAfter = 2 * wasteShare
)

// window has the batches between Offer and Take, and decides about them.
type window struct {
	limits Limits // of the last call of room

	queue        []*job // the waiting jobs in the order of their offer, among dropped ones
	waitingJobs  int
	waitingBytes int // compressed
	runningJobs  int
	helpers      int // goroutines that open batches, without the reader

	all      length
	promised int64 // the part of all.bytes that is only reserved, and has no buffer yet
	spares   spares

	sources []*Source // those with jobs, among some that have none any more
	read    int64     // decompressed bytes that the reader has opened or taken
	sweptAt int64     // read at the last sweep
	waste   int64     // bytes that were decompressed in vain, and that reading has not made up for
}

// held returns the memory of the window's buffers. Spare ones give way only to those: a reservation is mostly not used,
// and its successor would need a new buffer.
func (w *window) held() int64 { return w.all.bytes - w.promised + w.spares.bytes }

// room returns what the reader may offer now. It reads the source current, which may be nil, and has read so many
// decompressed bytes since the last call.
func (w *window) room(l Limits, current *Source, read int64) Room {
	l = l.bounded()
	usual := perCore.times(l.Cores)
	w.limits = l
	w.read += read
	w.waste = max(w.waste-read/wasteShare, 0)
	w.sweep(max(min(usual.bytes, l.Bytes), w.all.bytes))

	r := Room{largest: l.Bytes / 2, free: min(l.Bytes-w.all.bytes, l.Free), later: usual.minus(w.all)}
	r.lacks = r.later

	// Run leaves a source whenever its buffer is full. What was opened of that one is still needed, but must not keep
	// the cores from working on the next.
	if usual.times(maxWindows).minus(w.all).some() {
		r.lacks = usual
		if current != nil {
			r.lacks = usual.minus(current.all)
		}
	}

	// If the reader is the slower side, wait until there is room for one core's share. A goroutine then starts once for
	// several batches.
	lacksShare := r.lacks.bytes >= perCore.bytes || r.lacks.batches >= perCore.batches
	worthStarting := lacksShare && r.free >= min(perCore.bytes, l.Bytes/2)
	if l.Cores < 2 || (w.helpers == 0 && !worthStarting) {
		return Room{}
	}
	if w.waste > min(usual.bytes, l.Bytes) { // a single seek costs no speed
		return Room{}
	}
	return r
}

// count adds to the length of the window and of one of its sources.
func (w *window) count(s *Source, bytes int64, batches int) {
	w.all = w.all.plus(length{bytes, batches})
	s.all = s.all.plus(length{bytes, batches})
}

// sweep drops the sources that the reader has passed by for too long. It looks once for each window of so many bytes.
func (w *window) sweep(bytes int64) {
	if w.read-w.sweptAt < bytes {
		return
	}
	w.sweptAt = w.read
	w.sources = slices.DeleteFunc(w.sources, func(s *Source) bool {
		if w.read-s.usedAt > staleAfter*bytes {
			w.drop(s)
		}
		s.listed = len(s.jobs) > 0
		return !s.listed
	})
}

// offer adds batches for which Room.Reserve has returned true.
func (w *window) offer(list []Batch) {
	unreserved := w.limits.Bytes - w.all.bytes // for spare buffers that are larger than their batches need
	for i := range list {
		unreserved -= list[i].Size()
	}

	for len(list) > 0 {
		n, compressed := 0, 0
		for n < len(list) && list[n].Of == list[0].Of && compressed < jobBytes {
			compressed += len(list[n].Bytes)
			n++
		}
		unreserved = w.addJob(list[:n], compressed, unreserved)
		list = list[n:]
	}
}

// addJob returns how much of unreserved is left.
func (w *window) addJob(list []Batch, compressed int, unreserved int64) int64 {
	s := list[0].Of
	j := &job{of: s, slots: make([]slot, len(list)), first: list[0].Seq, last: list[len(list)-1].Seq, compressed: compressed}
	for i, b := range list {
		var buffer []byte
		if b.Reuse {
			buffer = w.spares.get(expectedOf(b.Reserved), b.Size()+unreserved)
		}
		size := max(b.Size(), int64(cap(buffer)))
		unreserved -= size - b.Size()
		j.slots[i] = slot{seq: b.Seq, batch: b.Bytes, limit: limitOf(b.Reserved), size: size, reuse: b.Reuse, buffer: buffer}
		j.reserved += size
		j.promised += size - int64(cap(buffer))
	}

	w.queue = append(w.queue, j)
	w.waitingJobs++
	w.waitingBytes += compressed
	w.count(s, j.reserved, len(list))
	w.promised += j.promised

	s.jobs = append(s.jobs, j)
	s.usedAt = w.read
	if !s.listed {
		s.listed = true
		w.sources = append(w.sources, s)
	}
	return unreserved
}

// hire returns how many more helpers to start, and counts them. The reader's core needs none.
func (w *window) hire() int {
	worth := min(w.waitingJobs, w.waitingBytes/jobBytes)
	starting := max(w.helpers-w.runningJobs, 0)
	n := max(min(worth-starting, w.limits.Cores-1-w.helpers), 0)
	w.helpers += n
	return n
}

// readerHelps reports whether the reader opens a later job while it waits for its own. It offers nothing meanwhile, so
// each helper must have another job for that time.
func (w *window) readerHelps() bool { return w.waitingJobs > w.helpers }

// start returns the job that has waited longest, or nil. The caller opens it, and then calls finish.
func (w *window) start() *job {
	w.trimQueue()
	if len(w.queue) == 0 {
		return nil
	}
	j := w.queue[0]
	j.state = running
	j.of.running++
	w.runningJobs++
	w.unqueue(j)
	return j
}

// unqueue is called when a job has stopped waiting.
func (w *window) unqueue(j *job) {
	w.waitingJobs--
	w.waitingBytes -= j.compressed
	w.trimQueue()
}

func (w *window) trimQueue() {
	for len(w.queue) > 0 && w.queue[0].state != waiting {
		w.queue[0] = nil
		w.queue = w.queue[1:]
	}
}

// finish replaces a job's reservation by what its batches hold.
func (w *window) finish(j *job) {
	j.of.running--
	w.runningJobs--
	w.count(j.of, j.bytes()-j.reserved, 0)
	w.promised -= j.promised
	w.spares.shrink(w.limits.Bytes - (w.all.bytes - w.promised))
	if j.state == dropped {
		w.discardAll(j)
		return
	}
	j.state = opened
}

// A result says what the reader does for a batch.
type result uint8

const (
	miss    result = iota // open it
	hit                   // read it
	pending               // ask again when a job has finished
)

// take removes a batch and all earlier ones of its source. After a hit, the batch is in it.
func (w *window) take(s *Source, seq int64, it *record.Iterator) result {
	s.usedAt = w.read
	for len(s.jobs) > 0 && s.jobs[0].last < seq {
		w.dropFirst(s)
	}
	if len(s.jobs) == 0 {
		return miss
	}

	j := s.jobs[0]
	switch {
	case j.first > seq:
		return miss
	case j.state == running:
		return pending
	case j.state == waiting: // the reader needs no reservation, and no lock for each batch
		w.dropFirst(s)
		return miss
	}

	found := miss
	for len(j.slots) > 0 && j.slots[0].seq <= seq {
		first := &j.slots[0]
		w.count(s, -first.size, -1)
		if first.seq == seq && first.ok {
			*it = first.it
			found = hit
		} else {
			w.discard(first)
		}
		*first = slot{}
		j.slots = j.slots[1:]
	}
	if len(j.slots) == 0 {
		w.dropFirst(s)
	}
	return found
}

// recycle keeps a buffer that the reader no longer needs, if later batches can use it.
func (w *window) recycle(buffer []byte) {
	size := int64(cap(buffer))
	if size > 0 && w.held()+size <= w.limits.Bytes {
		w.spares.put(buffer)
	}
}

// drop removes all batches of a source. Those that are being opened hold their memory until finish.
func (w *window) drop(s *Source) {
	for len(s.jobs) > 0 {
		w.dropFirst(s)
	}
}

func (w *window) dropFirst(s *Source) {
	j := s.jobs[0]
	s.jobs[0] = nil
	s.jobs = s.jobs[1:]

	was := j.state
	j.state = dropped
	switch was {
	case running:
		return
	case waiting:
		w.unqueue(j)
		w.promised -= j.promised
	}
	w.discardAll(j)
}

func (w *window) discardAll(j *job) {
	w.count(j.of, -j.bytes(), -len(j.slots))
	for i := range j.slots {
		w.discard(&j.slots[i])
	}
	j.slots = nil
}

// discard is called for a batch that has left the window without being read.
func (w *window) discard(s *slot) {
	w.waste += int64(s.work)
	if s.reuse {
		w.recycle(s.buffer)
	}
}
