package machine

import (
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/wire/message"
)

// Request versions with a special meaning. Brokers treat the implicit ones as transaction.version 2 (KIP-890), so a
// cluster with a lower level must not get them.
const (
	implicitEndTxn       = 5
	implicitOffsetCommit = 5
	namedOffsetCommit    = 5 // later ones have topic ids instead of names
	clientAddPartitions  = 3 // later ones are for brokers
	epochInitProducerID  = 3 // takes the present epoch (KIP-360)
	stableInitProducerID = 5 // later ones are for two-phase commit (KIP-939)
)

// FencingOffsetCommit is the version of TxnOffsetCommit from which it takes the generation, and the coordinator checks it
// (KIP-447).
const FencingOffsetCommit = 3

// TooOldToFence is the hint for a coordinator that lacks version FencingOffsetCommit.
const TooOldToFence = "offsets of a group's member take brokers from 2.5 on, older ones do not check its generation (KIP-447); " +
	"without a member (the zero Generation, or a consumer that is assigned its partitions) use one transactional.id for each input partition"

// evidenceTimeout limits the DescribeTransactions request after fencing, which delays the application's error.
const evidenceTimeout = 5 * time.Second

// nextForTxn returns the next request for the transaction coordinator, or nil.
func (m *Machine) nextForTxn() *Request {
	if m.tx.fence != nil {
		req := &message.DescribeTransactionsRequest{TransactionalIds: []string{m.cfg.ID}}
		r := &Request{api: describe, Body: req}
		if !m.mayOutliveTimeout() {
			r.Timeout = evidenceTimeout
		}
		return r
	}
	switch m.state {
	case Initializing:
		return m.initRequest()
	case InTransaction, Committing:
		if len(m.tx.pending) > 0 {
			return m.addPartitionsRequest()
		}
		if len(m.jobs) > 0 && !m.implicit && !m.tx.groups[m.jobs[0].Group] {
			return m.addOffsetsRequest(m.jobs[0])
		}
		if m.state == Committing && m.readyToEnd() {
			if m.unproven(m.txn.broker) {
				return m.confirmRequest()
			}
			return m.endRequest(true)
		}
	case Aborting:
		if m.tx.flushed && (m.implicit || m.group.inFlight == nil) { // offsets must not come after the end of their transaction
			return m.endRequest(false)
		}
	}
	return nil
}

func (m *Machine) initRequest() *Request {
	req := message.NewInitProducerIdRequest()
	req.TransactionalId, req.TransactionTimeoutMs = new(m.cfg.ID), int32(m.cfg.Timeout/time.Millisecond)
	r := &Request{api: initProducerID, Body: req, MaxVersion: stableInitProducerID}
	if m.producerID >= 0 {
		req.ProducerId = m.producerID
		req.ProducerEpoch = m.epoch
		r.MinVersion = epochInitProducerID
	}
	return r
}

func (m *Machine) addPartitionsRequest() *Request {
	req := message.NewAddPartitionsToTxnRequest()
	req.V3AndBelowTransactionalId = m.cfg.ID
	req.V3AndBelowProducerId = m.producerID
	req.V3AndBelowProducerEpoch = m.epoch
	parts := slices.Clone(m.tx.pending)
	at := map[string]int{}
	for _, tp := range parts {
		i, ok := at[tp.Topic]
		if !ok {
			i = len(req.V3AndBelowTopics)
			at[tp.Topic] = i
			req.V3AndBelowTopics = append(req.V3AndBelowTopics, message.AddPartitionsToTxnTopic{Name: tp.Topic})
		}
		req.V3AndBelowTopics[i].Partitions = append(req.V3AndBelowTopics[i].Partitions, tp.Partition)
	}
	return &Request{api: addPartitions, Body: req, MaxVersion: clientAddPartitions, parts: parts}
}

func (m *Machine) addOffsetsRequest(job *OffsetJob) *Request {
	req := message.NewAddOffsetsToTxnRequest()
	req.TransactionalId = m.cfg.ID
	req.ProducerId = m.producerID
	req.ProducerEpoch = m.epoch
	req.GroupId = job.Group
	return &Request{api: addOffsets, Body: req, job: job}
}

func (m *Machine) endRequest(commit bool) *Request {
	req := message.NewEndTxnRequest()
	req.TransactionalId = m.cfg.ID
	req.ProducerId = m.producerID
	req.ProducerEpoch = m.epoch
	req.Committed = commit
	r := &Request{api: endTxn, Body: req, MaxVersion: implicitEndTxn - 1}
	if m.implicit {
		r.MinVersion, r.MaxVersion = implicitEndTxn, implicitEndTxn
	}
	return r
}
