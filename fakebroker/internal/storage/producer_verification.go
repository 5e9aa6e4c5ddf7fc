package storage

import (
	"time"

	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/record"
)

// Verification proves that the transaction coordinator has confirmed the transaction of an append (KIP-890).
//
//	(nothing open) ── StartVerification: guard ──► coordinator: is this partition in the transaction? (or: add it)
//	                                                 │ yes
//	                                                 ▼
//	                       append with the guard ──► transaction open; further batches need no guard
//
// A marker that arrives in between invalidates the guard. The coordinator's response was then about a transaction that
// is over, and the batch would start a hanging transaction.
type Verification struct {
	// Required is transaction.partition.verification.enable. It rejects a transaction's first batch unless Guard is
	// valid.
	Required bool
	// Guard is the verification guard that StartVerification returned, or 0.
	Guard uint64
}

// verification is what is remembered of a producer between StartVerification and the first batch.
type verification struct {
	guard uint64
	since int64 // ms
	epoch int16
	// lowest is the lowest sequence seen in this epoch. A batch with a higher one must not be appended first, because
	// the lower one could then never follow.
	lowest int32
	// bumps says that the producer gets a new epoch with each transaction (transaction version 2).
	bumps bool
}

// startVerification returns the guard of a producer, new if there is none.
func (s *producerState) startVerification(id int64, sequence int32, epoch int16, bumps bool, now int64) uint64 {
	v := s.verifying[id]
	if v == nil {
		if s.verifying == nil {
			s.verifying = make(map[int64]*verification)
		}
		s.guards++
		v = &verification{guard: s.guards, since: now, epoch: epoch, lowest: sequence, bumps: bumps}
		s.verifying[id] = v
	}
	switch {
	case epoch > v.epoch:
		v.epoch, v.lowest = epoch, sequence
	case epoch == v.epoch:
		v.lowest = min(v.lowest, sequence)
	}
	return v.guard
}

// verified drops a producer's verification guard after a transactional batch or a marker. It keeps the guard of a
// transaction of the next epoch that began before the marker arrived.
func (s *producerState) verified(h *record.BatchHeader) {
	v := s.verifying[h.ProducerID]
	guardsNext := v != nil && v.bumps && h.Control() && h.ProducerEpoch == v.epoch
	if v == nil || !h.Transactional() || guardsNext {
		return
	}
	delete(s.verifying, h.ProducerID)
}

// ongoing reports whether a transaction of the producer in this epoch is open.
func (s *producerState) ongoing(id int64, epoch int16) bool {
	e := s.entries[id]
	return e != nil && e.txnFirst != noOffset && e.epoch == epoch
}

// checkVerified rejects a batch that would open a transaction that the coordinator has not confirmed.
func (s *producerState) checkVerified(h *record.BatchHeader, with Verification) error {
	if s.ongoing(h.ProducerID, h.ProducerEpoch) {
		return nil
	}
	if e := s.entries[h.ProducerID]; e != nil {
		if err := e.checkEpoch(h, s.partition); err != nil {
			return err
		}
	}
	if v := s.verifying[h.ProducerID]; with.Required && (v == nil || v.guard != with.Guard) {
		return refuse(errcode.InvalidTxnState, "the batch of producer %d epoch %d for partition %s is not part of an open transaction",
			h.ProducerID, h.ProducerEpoch, s.partition)
	}
	return nil
}

// checkFirst rejects a batch whose sequence cannot be the first of the transaction that is being verified. As in Kafka,
// this applies to non-transactional batches too.
func (s *producerState) checkFirst(h *record.BatchHeader) error {
	v := s.verifying[h.ProducerID]
	if v == nil {
		return nil
	}
	e := s.entries[h.ProducerID]
	firstBatch := e == nil || e.n == 0
	if v.bumps && h.BaseSequence != 0 && firstBatch {
		return refuse(errcode.OutOfOrderSequenceNumber, "producer %d epoch %d begins in partition %s at sequence %d instead of 0",
			h.ProducerID, h.ProducerEpoch, s.partition, h.BaseSequence)
	}
	if h.BaseSequence > v.lowest {
		return refuse(errcode.OutOfOrderSequenceNumber, "producer %d epoch %d in partition %s: sequence %d before %d, which was seen first",
			h.ProducerID, h.ProducerEpoch, s.partition, h.BaseSequence, v.lowest)
	}
	return nil
}

// StartVerification must be called before the first batch of a transaction is appended. It returns the verification
// guard, which the append must present after the coordinator has confirmed the transaction. It returns 0 if the
// transaction is open already.
//
// sequence is the batch's first sequence, or -1 for a coordinator. bumps is true if the producer's epoch changes with
// each transaction. A stale epoch is InvalidProducerEpoch.
func (l *Log) StartVerification(id int64, epoch int16, sequence int32, bumps bool, now time.Time) (guard uint64, err error) {
	l.ensureOpen()
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.ended != nil {
		return 0, l.ended
	}
	if e := l.producers.entries[id]; e != nil {
		h := record.BatchHeader{ProducerID: id, ProducerEpoch: epoch}
		if err := e.checkEpoch(&h, l.partition); err != nil {
			return 0, err
		}
	}
	if l.producers.ongoing(id, epoch) {
		return 0, nil
	}
	guard = l.producers.startVerification(id, sequence, epoch, bumps, millis(now))
	l.noteVerifying()
	return guard, nil
}

// noteVerifying publishes the number of verifications, which appends read without a lock. The caller holds mu.
func (l *Log) noteVerifying() { l.verifying.Store(int64(len(l.producers.verifying))) }
