package machine

import (
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// OffsetJob is one request to add offsets to the transaction. The driver fills it, and reads Err once it is in
// Effects.Done.
type OffsetJob struct {
	Group      string
	MemberID   string // empty: no check of the generation
	InstanceID string
	Generation int32
	Offsets    []PartitionOffset
	// Owner is opaque data of the driver.
	Owner any

	// Err is why the job has failed. Stale says that the group rejected the generation. The transaction can still be
	// committed then, if the driver submits another job with the member's new generation.
	Err   error
	Stale bool
}

// PartitionOffset is the offset of one partition.
type PartitionOffset struct {
	client.TopicPartition
	Offset   int64
	Epoch    int32
	Metadata string
	TopicID  wire.UUID // zero means the current topic of that name
}

func (m *Machine) offsetsGiven(job *OffsetJob) {
	switch {
	case m.state == Doomed:
		m.done(job, m.tx.abortErr)
	case m.state == Over:
		m.done(job, m.err)
	case m.state != InTransaction && (m.state != Committing || m.tx.allowed):
		m.done(job, errNoTransaction)
	case len(job.Offsets) == 0:
		m.done(job, nil)
	default:
		m.jobs = append(m.jobs, job)
		m.nextGroup()
		if m.state == InTransaction { // in a commit, the flush has been requested already
			m.tx.flushed = false
			m.requestFlush()
		}
	}
}

var errNoTransaction = &Error{Err: errcode.InvalidTxnState, Hint: "no transaction is open"}

func (m *Machine) done(job *OffsetJob, err error) {
	job.Err = err
	m.eff.Done = append(m.eff.Done, job)
}

// nextGroup points the group slot at the coordinator of the first job.
func (m *Machine) nextGroup() {
	if len(m.jobs) == 0 {
		return
	}
	if who := (Coordinator{client.GroupCoordinator, m.jobs[0].Group}); m.group.who != who {
		m.group = slot{who: who, broker: -1}
	}
}

func (m *Machine) dropJobs(err error) {
	for _, j := range m.jobs {
		m.done(j, err)
	}
	m.jobs = nil
}

func (m *Machine) endJob(job *OffsetJob, err error) {
	i := slices.Index(m.jobs, job)
	if i < 0 {
		return
	}
	m.jobs = slices.Delete(m.jobs, i, i+1)
	m.done(job, err)
	m.nextGroup()
}

// offsetsRecalled makes the transaction abortable, because it may or may not have the recalled job's offsets.
func (m *Machine) offsetsRecalled(job *OffsetJob, err error) {
	if !slices.Contains(m.jobs, job) {
		return
	}
	if m.group.inFlight != nil && m.group.inFlight.job == job {
		m.noteLateRequest(true)
	}
	m.setAbortable(err)
}

// nextForGroup returns the next TxnOffsetCommit, or nil. It waits until earlier records are acknowledged. For each new
// partition, and for the offsets, a broker contacts the transaction coordinator (KIP-890). If both happen at once,
// Apache Kafka rejects one of them, which costs a backoff.
func (m *Machine) nextForGroup() *Request {
	recordsAcknowledged := m.tx.flushed && m.tx.fence == nil
	if len(m.jobs) == 0 || !recordsAcknowledged || !m.mayCommit() {
		return nil
	}
	job := m.jobs[0]
	if !m.implicit && !m.tx.groups[job.Group] {
		return nil
	}
	req := message.NewTxnOffsetCommitRequest()
	req.TransactionalId = m.cfg.ID
	req.GroupId = job.Group
	req.ProducerId = m.producerID
	req.ProducerEpoch = m.epoch
	r := &Request{api: commitOffsets, Body: req, job: job, MaxVersion: implicitOffsetCommit - 1}
	if m.implicit {
		r.MinVersion, r.MaxVersion = implicitOffsetCommit, namedOffsetCommit
		if !slices.ContainsFunc(job.Offsets, func(o PartitionOffset) bool { return o.TopicID.IsZero() }) {
			r.MaxVersion++ // it has topic ids, so a new topic of the same name cannot get these offsets
		}
	}
	if job.MemberID != "" {
		req.MemberId, req.GenerationIdOrMemberEpoch = job.MemberID, job.Generation
		if job.InstanceID != "" {
			req.GroupInstanceId = &job.InstanceID
		}
		r.MinVersion = max(r.MinVersion, FencingOffsetCommit)
	}
	at := map[string]int{}
	for i := range job.Offsets {
		o := &job.Offsets[i]
		k, ok := at[o.Topic]
		if !ok {
			k = len(req.Topics)
			at[o.Topic] = k
			req.Topics = append(req.Topics, message.TxnOffsetCommitRequestTopic{Name: o.Topic, TopicId: o.TopicID})
		}
		req.Topics[k].Partitions = append(req.Topics[k].Partitions, message.TxnOffsetCommitRequestPartition{
			PartitionIndex: o.Partition, CommittedOffset: o.Offset, CommittedLeaderEpoch: o.Epoch, CommittedMetadata: &o.Metadata})
	}
	return r
}

// onOffsetsResponse handles a TxnOffsetCommit response. Accepted partitions are done. For the others, the most severe
// error decides.
func (m *Machine) onOffsetsResponse(now time.Time, e *Answered, resp *message.TxnOffsetCommitResponse) {
	job := e.Request.job
	worst, code := success, errcode.None
	stored := make(map[answeredPartition]bool, len(job.Offsets))
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			c := errcode.Code(p.ErrorCode)
			v := classify(commitOffsets, c)
			if v == success {
				stored[answered(t.Name, t.TopicId, p.PartitionIndex)] = true
			}
			if v > worst {
				worst, code = v, c
			}
		}
	}
	job.Offsets = slices.DeleteFunc(job.Offsets, func(o PartitionOffset) bool {
		return stored[answered(o.Topic, o.TopicID, o.Partition)] || stored[answered("", o.TopicID, o.Partition)]
	})
	if worst == success && len(job.Offsets) > 0 {
		m.backOff(now, &m.group, retry) // the response lacks some partitions
		return
	}

	// The coordinator has probably aborted the transaction for its age. The response to an abort has the new epoch then,
	// and otherwise shows that the session is fenced.
	if err := m.overdue(now, code); m.implicit && code == errcode.InvalidProducerEpoch && err != code {
		m.setAbortable(&Error{Request: apiNames[commitOffsets], Broker: e.Broker, Err: err})
		return
	}

	switch worst {
	case success:
		m.group.reset()
		m.reached(now, true)
		m.endJob(job, nil)
	case stale:
		m.group.reset()
		job.Stale = true
		m.endJob(job, e.errorFor(code, code))
	default:
		m.refused(now, &m.group, worst, code, e)
	}
}

// answeredPartition is a partition as a response names it: by its topic's name, or else by its id.
type answeredPartition struct {
	topic string
	id    wire.UUID
	index int32
}

func answered(topic string, id wire.UUID, index int32) answeredPartition {
	if topic != "" {
		return answeredPartition{topic: topic, index: index}
	}
	return answeredPartition{id: id, index: index}
}
