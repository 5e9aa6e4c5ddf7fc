package machine

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// change is the AddRaftVoter or RemoveRaftVoter request in progress (KIP-853). There is at most one. The request may
// time out while its record is still uncommitted, so the log, not this struct, says whether a voter change is pending.
type change struct {
	ticket  uint64
	add     *Voter // nil: a voter is removed
	call    uint64 // ApiVersions, to the new voter
	early   bool   // respond without waiting for the commit
	acked   bool   // the response was sent already
	offset  int64  // of the record, -1 before it is written
	until   time.Time
	newResp func(code errcode.Code, text string) message.Response
}

// mayChange returns an error if the voters cannot be changed now. The previous change must be committed, and so must a
// record of this epoch. Otherwise two majorities might have no voter in common. doing is the verb for Apache Kafka's
// error text.
func (m *Machine) mayChange(doing string) (errcode.Code, string) {
	l, at := m.leading, m.log.latest()
	switch {
	case l.change != nil:
		return errcode.RequestTimedOut, "another change of the voters is under way"
	case l.high < 0:
		return errcode.RequestTimedOut, fmt.Sprintf("nothing is committed in epoch %d yet", m.election.Epoch)
	case at == nil:
		return errcode.UnsupportedVersion, "Cluster doesn't support " + doing + " voter because the kraft.version feature is 0"
	case at.Offset >= l.high:
		return errcode.RequestTimedOut, fmt.Sprintf("the change of the voters at offset %d is not committed yet, the high watermark is %d", at.Offset, l.high)
	}
	return errcode.None, ""
}

// write appends a voters record. The new voters apply at once, before it is committed.
func (m *Machine) write(voters Voters) {
	m.note("voters %v -> %v at offset %d", m.Voters().IDs(), voters.IDs(), m.log.End)
	m.appendControls(votersControl(voters))
}

// endChange ends the request in progress, and sends its response unless that was sent already.
func (m *Machine) endChange(code errcode.Code, text string) {
	c := m.leading.change
	if c == nil {
		return
	}
	m.leading.change = nil
	if !c.acked {
		m.reply(c.ticket, c.newResp(code, text))
	}
}

// changeCommitted completes a voter change that the high watermark has passed. A leader that is no longer a voter then
// resigns.
func (m *Machine) changeCommitted() {
	if c := m.leading.change; c != nil && c.offset >= 0 && m.leading.high > c.offset {
		m.endChange(errcode.None, "")
	}
	if at := m.log.latest(); at != nil && at.Offset < m.leading.high && !m.isVoter() {
		m.leading.resign = true
	}
}

// keys names replicas as the errors of Apache Kafka do.
func keys(voters ...Voter) string {
	var all []string
	for _, v := range voters {
		all = append(all, fmt.Sprintf("ReplicaKey(id=%d, directoryId=%s)", v.ID, v.DirectoryID))
	}
	return strings.Join(all, ", ")
}

func textOf(code errcode.Code, text string) *string {
	if code == errcode.None {
		return nil
	}
	return new(cmp.Or(text, code.Error()))
}
