//go:build explore

package transactions

import (
	"encoding/binary"

	"github.com/ottla-kafka/ottla/fakebroker/internal/transaction"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// kind is the type of a producer's request.
type kind int8

const (
	initID kind = iota
	addPartitions
	produceOne
	endTransaction
)

// request is one request of an actor. It arrives unchanged, whatever has happened to the actor meanwhile.
type request struct {
	kind   kind
	actor  int8
	by     transaction.Producer // of an initID: whom the actor takes itself for
	part   int8
	seq    int8
	of     label
	commit bool
}

func (a *request) key(b []byte) []byte {
	b = append(b, byte(a.kind), byte(a.actor), byte(a.part), byte(a.seq), byte(a.of.txn), byte(a.of.index))
	b = binary.BigEndian.AppendUint16(b, uint16(a.by.ID))
	b = binary.BigEndian.AppendUint16(b, uint16(a.by.Epoch))
	if a.commit {
		return append(b, 1)
	}
	return append(b, 0)
}

// wish is the outcome that an actor wants for a transaction, or the one reported to it.
type wish int8

const (
	nothing wish = iota
	commits
	aborts
)

// actor models a transactional producer. It runs a few transactions with one record for each partition, one request at
// a time. It decides at the end whether to commit, and the search tries both.
type actor struct {
	by        transaction.Producer
	ready     bool // it has its producer id
	txn       int8 // number of the transaction, from 1
	at        int8 // step within it
	seq       [2]int8
	mustAbort bool // only an abort is left
	bump      bool // it has to take a new epoch first (KIP-360)
	over      bool // all done
	dead      bool // fenced, or in a state that it cannot go on from
	waiting   bool // for the response to a record that is verified and not yet appended
	requested [4]wish
	reported  [4]wish
	acked     [4]int8 // records of each transaction that are acknowledged
}

func (a *actor) idle() bool { return a.over || a.dead }

// next is the actor's next request; an endTransaction is still to be decided, unless it was decided before or only one
// outcome is left.
func (a *actor) next(i int8, version int16) (r request, undecided bool) {
	r = request{actor: i, by: a.by, of: label{i, a.txn, 0}}
	if !a.ready || a.bump {
		r.kind = initID
		if !a.ready {
			r.by = transaction.NoProducer
		}
		return r, false
	}
	part, add := a.at, false
	if version < 2 { // each partition is added before the first record for it
		part, add = a.at/2, a.at%2 == 0
	}
	switch {
	case a.mustAbort || part >= 2 || a.requested[a.txn] != nothing:
		r.kind = endTransaction
		r.commit = a.requested[a.txn] == commits
		return r, a.requested[a.txn] == nothing && !a.mustAbort
	case add:
		r.kind, r.part = addPartitions, part
	default:
		r.kind, r.part, r.seq, r.of.index = produceOne, part, a.seq[part], part
	}
	return r, false
}

// handleResponse applies a response to the actor.
func (a *actor) handleResponse(r *request, code errcode.Code, now transaction.Producer, version int16, txns int8) {
	switch code {
	case errcode.None:
	case errcode.ConcurrentTransactions, errcode.NotCoordinator, errcode.CoordinatorLoadInProgress, errcode.CoordinatorNotAvailable:
		return // the actor retries
	case errcode.ProducerFenced:
		a.dead = true
		return
	default:
		if r.kind == initID || r.kind == endTransaction {
			a.dead = true
		}
		a.mustAbort = true
		return
	}
	switch r.kind {
	case initID:
		a.by, a.seq, a.bump = now, [2]int8{}, false
		if !a.ready {
			a.ready, a.txn = true, 1
		}
		a.rest(txns)
	case addPartitions:
		a.at++
	case produceOne:
		a.at++
		a.seq[r.part]++
		a.acked[a.txn]++
	case endTransaction:
		a.reported[a.txn] = aborts
		if r.commit {
			a.reported[a.txn] = commits
		}
		a.bump = version < 2 && a.mustAbort
		if now != a.by {
			a.by, a.seq = now, [2]int8{}
		}
		a.txn, a.at, a.mustAbort = a.txn+1, 0, false
		a.rest(txns)
	}
}

// rest ends the actor after its last transaction.
func (a *actor) rest(txns int8) { a.over = !a.bump && a.txn > txns }

func (a *actor) key(b []byte) []byte {
	flags := byte(0)
	for i, on := range []bool{a.ready, a.mustAbort, a.bump, a.over, a.dead, a.waiting} {
		if on {
			flags |= 1 << i
		}
	}
	b = append(b, flags, byte(a.txn), byte(a.at), byte(a.seq[0]), byte(a.seq[1]))
	for i := range a.requested {
		b = append(b, byte(a.requested[i])<<4|byte(a.reported[i])<<2|byte(a.acked[i]))
	}
	b = binary.BigEndian.AppendUint16(b, uint16(a.by.ID))
	return binary.BigEndian.AppendUint16(b, uint16(a.by.Epoch))
}
