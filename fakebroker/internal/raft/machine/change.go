package machine

import (
	"fmt"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// change is a change of the voters under way. There is one at a time, and the log decides when it is over, not this: whoever
// asked may have given up long ago (KIP-853).
type change struct {
	ticket  uint64
	add     *Voter // nil: a voter is removed
	call    uint64 // ApiVersions, to the new voter
	early   bool   // the answer does not wait for the commit
	acked   bool   // the answer went out already
	offset  int64  // of the record, -1 before it is written
	until   time.Time
	newResp func(code errcode.Code, text string) message.Response
}

// mayChange tells whether the voters may be changed now. One change has to be committed before the next, and a record of this
// epoch before the first: otherwise two majorities might have no voter in common. doing is for the text, which is Apache Kafka's.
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

// write has the log name new voters, who count from now on.
func (m *Machine) write(voters Voters) int64 {
	m.note("voters %v -> %v at offset %d", m.Voters().IDs(), voters.IDs(), m.log.End)
	offset := m.log.End
	m.appendControls(votersControl(voters))
	return offset
}

// endChange answers who asked for the change, if nobody has yet.
func (m *Machine) endChange(code errcode.Code, text string) {
	c := m.leading.change
	if c == nil {
		return
	}
	m.leading.change = nil
	if !c.acked {
		m.answer(c.ticket, c.newResp(code, text))
	}
}

// changeCommitted ends a change when the high watermark has passed it. A leader that is no voter any more goes.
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
	if text == "" {
		text = code.Error()
	}
	return &text
}
