package machine

import (
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// caughtUpWithin is how recently an observer must have fetched to become a voter.
const caughtUpWithin = time.Hour

// kraftFeature is the feature whose level says whether the voters are static or stored in the log.
const kraftFeature = "kraft.version"

func addVoterResponse(code errcode.Code, text string) message.Response {
	return &message.AddRaftVoterResponse{ErrorCode: int16(code), ErrorMessage: textOf(code, text)}
}

// addVoter starts to make an observer a voter. It first sends it ApiVersions, to learn its supported kraft.version.
func (m *Machine) addVoter(ticket uint64, req *message.AddRaftVoterRequest) {
	v := Voter{ID: req.VoterId, DirectoryID: req.VoterDirectoryId, Endpoints: endpointsOf(req.Listeners)}
	if code, text := m.checkNewVoter(req, &v); code != errcode.None {
		m.reply(ticket, addVoterResponse(code, text))
		return
	}
	if !m.free(v.ID) {
		m.reply(ticket, addVoterResponse(errcode.RequestTimedOut, fmt.Sprintf("node %d is busy with another request", v.ID)))
		return
	}
	versions := message.NewApiVersionsRequest()
	versions.ClientSoftwareName, versions.ClientSoftwareVersion = "ottla", "kraft"
	m.call(v.node(), versions)
	m.leading.change = &change{ticket: ticket, add: &v, call: m.calls.last, early: !req.AckWhenCommitted, offset: -1,
		until: m.now.Add(m.o.RequestTimeout), newResp: addVoterResponse}
}

func (m *Machine) checkNewVoter(req *message.AddRaftVoterRequest, v *Voter) (errcode.Code, string) {
	if !m.sameCluster(req.ClusterId) {
		return errcode.InconsistentClusterId, fmt.Sprintf("cluster id %q, this is %q", *req.ClusterId, m.o.ClusterID)
	}
	if code := m.checkLeader(m.election.Epoch); code != errcode.None {
		return code, ""
	}
	if v.ID < 0 || v.DirectoryID.IsZero() {
		return errcode.InvalidRequest, "a new voter needs an id and a directory id"
	}
	if !m.reachable(v.Endpoints) {
		return errcode.InvalidRequest, fmt.Sprintf("a new voter needs an endpoint for the listener %s", m.listener())
	}
	if code, text := m.mayChange("adding"); code != errcode.None {
		return code, text
	}
	if m.Voters().find(v.ID) != nil {
		return errcode.DuplicateVoter, fmt.Sprintf("The voter id for %s is already part of the set of voters [%s].", keys(*v), keys(m.Voters()...))
	}
	return errcode.None, ""
}

// listener returns the name of the listener that voters use among themselves.
func (m *Machine) listener() string {
	if len(m.o.Self.Endpoints) == 0 {
		return ""
	}
	return m.o.Self.Endpoints[0].Name
}

func (m *Machine) reachable(at []Endpoint) bool {
	for _, e := range at {
		if e.Name == m.listener() {
			return true
		}
	}
	return false
}

// handleNewVoterVersions continues AddRaftVoter with the new voter's ApiVersions response.
func (m *Machine) handleNewVoterVersions(call uint64, resp *message.ApiVersionsResponse) bool {
	if m.role != Leader || m.leading.change == nil || m.leading.change.call != call {
		return true
	}
	c := m.leading.change
	if resp.ErrorCode != 0 {
		m.endChange(errcode.RequestTimedOut, fmt.Sprintf("node %d responds to ApiVersions with %s", c.add.ID, errcode.Code(resp.ErrorCode)))
		return false
	}
	for _, f := range resp.SupportedFeatures {
		if f.Name == kraftFeature {
			c.add.MinKRaftVersion, c.add.MaxKRaftVersion = f.MinVersion, f.MaxVersion
		}
	}
	if c.add.MinKRaftVersion > 1 || c.add.MaxKRaftVersion < 1 {
		m.endChange(errcode.InvalidRequest, fmt.Sprintf("node %d supports kraft.version %d to %d, the cluster has 1",
			c.add.ID, c.add.MinKRaftVersion, c.add.MaxKRaftVersion))
		return true
	}
	p, voter := m.progressOf(Replica{c.add.ID, c.add.DirectoryID})
	if !voter && (p.caughtUp.IsZero() || m.now.Sub(p.fetchedAt) >= caughtUpWithin) {
		m.endChange(errcode.RequestTimedOut, fmt.Sprintf("node %d is not caught up: it has %d of %d offsets", c.add.ID, max(p.end, 0), m.log.End))
		return true
	}
	m.leading.change = nil // hide this change, so that mayChange checks only the other conditions
	if code, text := m.mayChange("adding"); code != errcode.None {
		m.reply(c.ticket, c.newResp(code, text))
		return true
	}
	m.quorumFetched(p.Replica) // its last fetch may be old, but it has just responded
	m.leading.change = c
	c.offset = m.log.End
	m.write(m.Voters().with(*c.add))
	if c.early && m.leading.change == c {
		c.acked = true
		m.reply(c.ticket, c.newResp(errcode.None, ""))
	}
	return true
}

func (m *Machine) newVoterFailed(call uint64) {
	changing := m.role == Leader && m.leading.change != nil
	if changing && m.leading.change.call == call && m.leading.change.offset < 0 {
		m.endChange(errcode.RequestTimedOut, fmt.Sprintf("node %d does not respond", m.leading.change.add.ID))
	}
}
