package ahead

import "github.com/ottla-kafka/ottla/wire/record"

// A Source is a sequence of batches that the reader takes in order. It refers to no batch once it is dropped.
type Source struct {
	jobs    []*job
	all     length
	running int   // its jobs that are being opened, even dropped ones
	usedAt  int64 // window.read at its last offer or take
	listed  bool  // it is in window.sources
}

// A Batch is a compressed batch that the reader offers.
type Batch struct {
	Of       *Source
	Seq      int64 // rises within its source
	Bytes    []byte
	Reserved int64 // see Expansion.Reserve
	Reuse    bool  // the reader will return its buffer
}

// Size returns the most memory that the batch takes in a new buffer. A spare one that is too small doubles.
func (b *Batch) Size() int64 {
	if b.Reuse {
		return 2 * b.Reserved
	}
	return b.Reserved
}

type state uint8

const (
	waiting state = iota
	running
	opened
	dropped
)

// A job is consecutive batches of a source that one goroutine opens. That goroutine owns the slots while the job runs.
type job struct {
	of          *Source
	state       state
	slots       []slot
	first, last int64 // Seq of its batches
	compressed  int
	reserved    int64 // for all slots, until the job is opened
	promised    int64 // the part of that for which the slots have no buffer
}

// bytes returns the memory of a job that does not run.
func (j *job) bytes() (n int64) {
	for i := range j.slots {
		n += j.slots[i].size
	}
	return n
}

type slot struct {
	seq    int64
	batch  []byte
	limit  int   // of its decompressed size
	size   int64 // the most that it may take; once it is opened, what it holds
	reuse  bool
	buffer []byte // a spare one, or nil; once it is opened, its own
	work   int    // bytes that were decompressed for it
	ok     bool   // it is ready for the reader
	it     record.Iterator
}
