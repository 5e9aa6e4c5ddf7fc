package machine

import (
	"fmt"

	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

func removeVoterResponse(code errcode.Code, text string) message.Response {
	return &message.RemoveRaftVoterResponse{ErrorCode: int16(code), ErrorMessage: textOf(code, text)}
}

// removeVoter makes a voter an observer. The leader may remove itself. It then leads without counting towards the
// majority until the change is committed.
func (m *Machine) removeVoter(ticket uint64, req *message.RemoveRaftVoterRequest) {
	old := Replica{req.VoterId, req.VoterDirectoryId}
	if code, text := m.checkOldVoter(req, old); code != errcode.None {
		m.reply(ticket, removeVoterResponse(code, text))
		return
	}
	m.leading.change = &change{ticket: ticket, offset: m.log.End, until: m.now.Add(m.o.RequestTimeout), newResp: removeVoterResponse}
	m.write(m.Voters().without(old.ID))
}

func (m *Machine) checkOldVoter(req *message.RemoveRaftVoterRequest, old Replica) (errcode.Code, string) {
	if !m.sameCluster(req.ClusterId) {
		return errcode.InconsistentClusterId, fmt.Sprintf("cluster id %q, this is %q", *req.ClusterId, m.o.ClusterID)
	}
	if code := m.checkLeader(m.election.Epoch); code != errcode.None {
		return code, ""
	}
	if old.ID < 0 || old.DirectoryID.IsZero() {
		return errcode.InvalidRequest, "the voter needs an id and a directory id"
	}
	if code, text := m.mayChange("removing"); code != errcode.None {
		return code, text
	}
	if !m.Voters().Has(old) || len(m.Voters()) == 1 {
		return errcode.VoterNotFound, fmt.Sprintf("Cannot remove voter %s from the set of voters [%s]",
			keys(Voter{ID: old.ID, DirectoryID: old.DirectoryID}), keys(m.Voters()...))
	}
	return errcode.None, ""
}
