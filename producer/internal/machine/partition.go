package machine

import "time"

// Partition is the machine's state for one partition: the queue of sealed batches that have not completed, and the
// sequence numbers.
type Partition struct {
	// Owner is the driver's own partition.
	Owner any

	leader      int32
	leaderEpoch int32
	broker      *broker
	active      bool // is in broker.active
	activeAt    int  // index in broker.active

	queue    []*Batch
	inFlight int
	pipeline *broker // the broker that the batches in flight were sent to
	// recovering is set after a failed attempt. Nothing is sent until all requests in flight have ended.
	recovering bool
	retryAt    time.Time
	failures   int  // failed rounds since the last success, for the back-off
	counted    bool // failures already counts the current round

	opened   time.Time // zero: no open batch
	urgent   bool
	sealing  bool  // the driver is sealing the open batch
	failNext error // fail the batches of the next Gathered with this: InitProducerId failed

	producerID int64
	epoch      int16
	sequence   int32 // of the next batch
	// known is set once the broker has acknowledged a batch with this producer id and epoch. Until then only one batch
	// is in flight. A broker accepts any sequence from an unknown producer, so it would accept the second batch after
	// the first had failed.
	known   bool
	ackedAt time.Time // of the last acknowledgement
	gap     bool      // an unacknowledged sequence was skipped, so the epoch must be bumped
	refused bool      // the broker has shown that all queued batches are after that gap
	renewID bool      // the gap needs a new producer id, a higher epoch is not enough

	acked          int32           // the sequence after the last acknowledged batch
	ackedBackdated bool            // Batch.Backdated of the last acknowledgement
	doubts         []sequenceRange // of the attempts in doubt, from acked on

	size  sizeLimit
	alone bool // nothing may be sent behind the batches in flight; see goesAlone

	// For transactions. The first three are values of transaction.serial.
	enlistRequested, enlisted uint64 // the last one for which Enlist was requested, and confirmed
	numbered                  uint64 // the last one in which a batch got a sequence
	restart                   bool   // close the gap by restarting at sequence 0 in the same epoch
}

// NewPartition returns a partition without a leader. Its batches wait until LeaderChanged names one.
func NewPartition(owner any) *Partition {
	return &Partition{Owner: owner, leader: -1, leaderEpoch: -1, producerID: -1}
}

// Leader is the broker that the partition's batches go to, -1 when none is known.
func (p *Partition) Leader() int32 { return p.leader }

// Producer is the id and epoch of the partition's next batch; -1 before the first.
func (p *Partition) Producer() (id int64, epoch int16) {
	if p.producerID < 0 {
		return -1, -1
	}
	return p.producerID, p.epoch
}

// Queued returns the number of sealed batches that have not completed.
func (p *Partition) Queued() int { return len(p.queue) }

// Each calls f for every sealed batch that has not completed, in order.
func (p *Partition) Each(f func(*Batch)) {
	for _, b := range p.queue {
		f(b)
	}
}

func (p *Partition) busy() bool { return len(p.queue) > 0 || !p.opened.IsZero() }

// seal asks the driver to seal the open batch.
func (p *Partition) seal(eff *Effects) {
	p.sealing = true
	eff.Seal = append(eff.Seal, p)
}

// rememberedBatches is how many batches a broker remembers per producer and partition, to detect duplicates. A retry of
// a batch in doubt is recognized only within that window. So only this many batches from the head of the queue may be
// sent, acknowledged ones included.
const rememberedBatches = 5

// next returns the first batch that can be sent, or nil. Batches go out in order, so one that is being compressed or
// split blocks those after it.
func (p *Partition) next() *Batch {
	for i, b := range p.queue {
		if i == rememberedBatches {
			return nil
		}
		switch b.state {
		case waiting:
			if p.gap && !b.sequenced {
				return nil // must not be sequenced before the epoch is bumped
			}
			return b
		case preparing, splitting:
			return nil
		}
	}
	return nil
}

// first returns the oldest batch that has no final result.
func (p *Partition) first() *Batch {
	for _, b := range p.queue {
		if b.state != resolved {
			return b
		}
	}
	return nil
}

// rejection returns the error with which a newly sealed batch must fail at once. It is normally nil.
func (p *Partition) rejection(m *Machine) error {
	if m.abort != nil {
		return m.abort
	}
	if m.txn.failure != nil {
		return m.txn.failure
	}
	return p.failNext
}
