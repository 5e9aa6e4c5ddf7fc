package machine

import (
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// A voter sends UpdateRaftVoter to the leader when its record is out of date, because it was started with another
// endpoint or version.

// introduce sends UpdateRaftVoter if the leader lacks this voter's current endpoints and versions. It reports whether
// it sent a request.
func (m *Machine) introduce() bool {
	f := &m.following
	f.reviewAt = m.now.Add(m.o.FetchTimeout)
	if at := m.log.latest(); at != nil {
		if at.Voters.find(m.o.Self.ID).equal(&m.o.Self) {
			return false
		}
	} else if f.introduced {
		return false
	}
	if !m.free(m.election.Leader) {
		f.reviewAt = m.now
		return false
	}
	req := message.NewUpdateRaftVoterRequest()
	req.ClusterId, req.CurrentLeaderEpoch = &m.o.ClusterID, m.election.Epoch
	req.VoterId, req.VoterDirectoryId = m.o.Self.ID, m.o.Self.DirectoryID
	req.Listeners = listenersOf[message.UpdateRaftVoterRequestListener](m.o.Self.Endpoints)
	req.KRaftVersionFeature.MinSupportedVersion = m.o.Self.MinKRaftVersion
	req.KRaftVersionFeature.MaxSupportedVersion = m.o.Self.MaxKRaftVersion
	m.call(Node{m.election.Leader, m.leaderAt[0]}, req)
	return true
}

func (m *Machine) updateVoter(req *message.UpdateRaftVoterRequest) *message.UpdateRaftVoterResponse {
	resp := message.NewUpdateRaftVoterResponse()
	resp.ErrorCode = int16(m.tryUpdate(req))
	resp.CurrentLeader.LeaderId, resp.CurrentLeader.LeaderEpoch = m.election.Leader, m.election.Epoch
	if e, ok := m.leaderEndpoint(); ok {
		resp.CurrentLeader.Host, resp.CurrentLeader.Port = e.Host, int32(e.Port)
	}
	return resp
}

func (m *Machine) tryUpdate(req *message.UpdateRaftVoterRequest) errcode.Code {
	if !m.sameCluster(req.ClusterId) {
		return errcode.InconsistentClusterId
	}
	if code := m.checkLeader(req.CurrentLeaderEpoch); code != errcode.None {
		return code
	}
	v := Voter{ID: req.VoterId, DirectoryID: req.VoterDirectoryId, MinKRaftVersion: req.KRaftVersionFeature.MinSupportedVersion,
		MaxKRaftVersion: req.KRaftVersionFeature.MaxSupportedVersion,
		Endpoints:       endpointsOf(req.Listeners)}
	level := m.KRaftVersion()
	identified := v.ID >= 0 && !v.DirectoryID.IsZero()
	supportsLevel := v.MinKRaftVersion >= 0 && v.MinKRaftVersion <= level && v.MaxKRaftVersion >= level
	if !identified || !m.reachable(v.Endpoints) || !supportsLevel {
		return errcode.InvalidRequest
	}
	who := Replica{v.ID, v.DirectoryID}
	if code, _ := m.mayChange("updating"); code != errcode.None && code != errcode.UnsupportedVersion {
		return code
	}
	if !m.Voters().Has(who) {
		return errcode.VoterNotFound
	}
	if level > 0 {
		m.write(m.Voters().with(v))
	} else { // static voters come from the configuration; keep the directory id for Upgrade
		m.leading.introduced = m.leading.introduced.with(v)
	}
	m.quorumFetched(who)
	return errcode.None
}

func (m *Machine) handleUpdateVoterResponse(resp *message.UpdateRaftVoterResponse) bool {
	code := errcode.Code(resp.ErrorCode)
	a := leaderHint{code: code, leader: resp.CurrentLeader.LeaderId, epoch: resp.CurrentLeader.LeaderEpoch}
	if resp.CurrentLeader.Host != "" {
		a.at = []Endpoint{{Host: resp.CurrentLeader.Host, Port: uint16(resp.CurrentLeader.Port)}}
	}
	if code == errcode.UnsupportedVersion {
		a.code = errcode.None
	}
	if done, progress := m.learnLeader(a); done {
		return progress
	}
	if m.role == Follower {
		m.following.introduced = true
		m.resetFetchTimeout()
	}
	return true
}
