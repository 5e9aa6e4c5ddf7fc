package history

// Level is the isolation level of a consumer.
type Level uint8

// The isolation levels.
const (
	ReadCommitted Level = iota
	ReadUncommitted
)

// String returns Kafka's name of the level.
func (l Level) String() string {
	if l == ReadUncommitted {
		return "read_uncommitted"
	}
	return "read_committed"
}

// Process records what one process does. Log.Process returns one.
type Process struct {
	log  *Log
	name string
}

// Name returns the name of the process.
func (p *Process) Name() string { return p.name }

// Send records that the process sends a record. Call it before the producer gets the record. The value identifies the
// record: use the same value for each retry.
func (p *Process) Send(topic, value string) *SendCall { return p.send(0, topic, value) }

func (p *Process) send(txn int, topic, value string) *SendCall {
	i := p.log.add(Op{Process: p.name, Kind: KindSend, Txn: txn, Topic: topic, Partition: Unknown, Offset: Unknown, Value: shorten(value)})
	return &SendCall{Call{p.log, i}}
}

// Poll records what a consumer returned, in order. If a process has several consumers for the same partitions, give each a
// name of its own.
func (p *Process) Poll(level Level, reads ...Read) {
	if len(reads) == 0 {
		return
	}
	kept := make([]Read, len(reads))
	for i, r := range reads {
		r.Value = shorten(r.Value)
		kept[i] = r
	}
	p.log.add(Op{Process: p.name, Kind: KindPoll, Outcome: OutcomeOK, Level: level, Reads: kept})
}

// Processed records that a group has processed a record outside of a transaction. If you never call it for a group, all
// records that its members polled count as processed.
func (p *Process) Processed(group string, tp TopicPartition, offset int64) {
	p.processed(0, group, tp, offset)
}

func (p *Process) processed(txn int, group string, tp TopicPartition, offset int64) {
	p.log.add(Op{Process: p.name, Kind: KindProcessed, Outcome: OutcomeOK, Txn: txn, Group: group, Topic: tp.Topic, Partition: tp.Partition, Offset: offset})
}

// CommitOffsets records that a group commits offsets outside of a transaction. An offset is that of the next record to read.
func (p *Process) CommitOffsets(group string, offsets ...Offset) *Call {
	return p.begin(Op{Kind: KindCommitOffsets, Group: group, Offsets: offsets})
}

// FetchedOffsets records the committed offsets that a process received; Unknown means none. If you can, call Asking
// before the request instead.
func (p *Process) FetchedOffsets(group string, offsets ...Offset) { p.Asking(group).OK(offsets...) }

// Asking records that the process requests the committed offsets of a group (OffsetFetch).
func (p *Process) Asking(group string) *FetchCall {
	return &FetchCall{*p.begin(Op{Kind: KindFetchOffsets, Group: group})}
}

// FetchCall is the Call of Asking.
type FetchCall struct{ Call }

// OK records the offsets in the response.
func (c *FetchCall) OK(offsets ...Offset) {
	c.end(OutcomeOK, nil, func(o *Op) { o.Offsets = append([]Offset(nil), offsets...) })
}

// ResetOffsets records a deliberate reset of a group's committed offsets. After that, records may be processed again.
func (p *Process) ResetOffsets(group string, offsets ...Offset) *Call {
	return p.begin(Op{Kind: KindResetOffsets, Group: group, Offsets: offsets})
}

// Assigned records that the process got partitions, with the offsets where it starts, or Unknown.
func (p *Process) Assigned(group string, parts ...Offset) { p.instant(KindAssigned, group, parts) }

// Revoked records that the process gives partitions back. Call it before the group learns of it.
func (p *Process) Revoked(group string, parts ...TopicPartition) {
	p.instant(KindRevoked, group, nowhere(parts))
}

// Lost records that the process has learned that others own its partitions now.
func (p *Process) Lost(group string, parts ...TopicPartition) {
	p.instant(KindLost, group, nowhere(parts))
}

// Moved records that the process moves its own position, by a seek or after an abort.
func (p *Process) Moved(parts ...Offset) { p.instant(KindMoved, "", parts) }

// Crashed records that the process was killed.
func (p *Process) Crashed() { p.instant(KindCrashed, "", nil) }

// Begin records that a transaction starts.
func (p *Process) Begin() *Txn {
	p.log.mu.Lock()
	p.log.txns++
	n := p.log.txns
	p.log.mu.Unlock()
	p.log.add(Op{Process: p.name, Kind: KindBegin, Outcome: OutcomeOK, Txn: n})
	return &Txn{p, n}
}

func (p *Process) begin(o Op) *Call {
	o.Process, o.Offsets = p.name, append([]Offset(nil), o.Offsets...)
	return &Call{p.log, p.log.add(o)}
}

func (p *Process) instant(k Kind, group string, parts []Offset) {
	p.begin(Op{Kind: k, Outcome: OutcomeOK, Group: group, Offsets: parts})
}

func nowhere(parts []TopicPartition) []Offset {
	var list []Offset
	for _, tp := range parts {
		list = append(list, Offset{tp, Unknown})
	}
	return list
}

// Txn records one transaction. If Commit is never called, the transaction counts as aborted. If the outcome of Commit is
// Info, Check finds out from the records that were read.
type Txn struct {
	p *Process
	n int
}

// Number returns the number of the transaction in the log.
func (t *Txn) Number() int { return t.n }

// Send is Process.Send in the transaction.
func (t *Txn) Send(topic, value string) *SendCall { return t.p.send(t.n, topic, value) }

// Processed records that a group has processed a record in the transaction. It counts only if the transaction commits.
func (t *Txn) Processed(group string, tp TopicPartition, offset int64) {
	t.p.processed(t.n, group, tp, offset)
}

// CommitOffsets is Process.CommitOffsets in the transaction.
func (t *Txn) CommitOffsets(group string, offsets ...Offset) *Call {
	return t.p.begin(Op{Kind: KindCommitOffsets, Txn: t.n, Group: group, Offsets: offsets})
}

// Commit records that the transaction commits. If it fails with an error after which it may still be committed, end the Call
// with Info.
func (t *Txn) Commit() *Call { return t.p.begin(Op{Kind: KindCommit, Txn: t.n}) }

// Abort records that the transaction aborts.
func (t *Txn) Abort() *Call { return t.p.begin(Op{Kind: KindAbort, Txn: t.n}) }
