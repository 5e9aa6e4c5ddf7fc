package machine

import (
	"errors"
	"slices"

	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/record"
)

// Endpoint is where a controller listener is reached.
type Endpoint struct {
	Name string // the listener's name, usually CONTROLLER
	Host string
	Port uint16
}

// Replica identifies a copy of the log by node id and directory id. Two directories of one node are two replicas
// (KIP-853).
type Replica struct {
	ID          int32
	DirectoryID wire.UUID // zero when unknown
}

// matches reports whether r names the replica o. Without a directory id, it names any directory of its node.
func (r Replica) matches(o Replica) bool {
	return r.ID == o.ID && (r.DirectoryID.IsZero() || r.DirectoryID == o.DirectoryID)
}

// Voter is a member of the quorum. Under kraft.version 1 voters are records of the log.
type Voter struct {
	ID          int32
	DirectoryID wire.UUID // zero for a static voter, which matches any directory
	Endpoints   []Endpoint
	// The levels of kraft.version that the voter can run with.
	MinKRaftVersion, MaxKRaftVersion int16
}

// is reports whether a replica is this voter.
func (v *Voter) is(r Replica) bool { return Replica{v.ID, v.DirectoryID}.matches(r) }

func (v *Voter) equal(o *Voter) bool {
	return v.ID == o.ID && v.DirectoryID == o.DirectoryID && slices.Equal(v.Endpoints, o.Endpoints) &&
		v.MinKRaftVersion == o.MinKRaftVersion && v.MaxKRaftVersion == o.MaxKRaftVersion
}

// Voters is an immutable set of voters, sorted by id.
type Voters []Voter

func (s Voters) find(id int32) *Voter {
	for i := range s {
		if s[i].ID == id {
			return &s[i]
		}
	}
	return nil
}

// Has reports whether a replica is a voter.
func (s Voters) Has(r Replica) bool {
	v := s.find(r.ID)
	return v != nil && v.is(r)
}

// IDs are the ids of the voters.
func (s Voters) IDs() []int32 {
	ids := make([]int32, len(s))
	for i := range s {
		ids[i] = s[i].ID
	}
	return ids
}

// with is the set with v, which takes the place of a voter of the same id.
func (s Voters) with(v Voter) Voters {
	out := append(s.without(v.ID), v)
	slices.SortFunc(out, func(a, b Voter) int { return int(a.ID) - int(b.ID) })
	return out
}

func (s Voters) without(id int32) Voters {
	out := make(Voters, 0, len(s)+1)
	for _, v := range s {
		if v.ID != id {
			out = append(out, v)
		}
	}
	return out
}

// VotersControls are the two records that state kraft.version 1 and its voters.
func VotersControls(voters Voters) []Control {
	return []Control{
		{record.ControlKRaftVersion, &message.KRaftVersionRecord{KRaftVersion: 1}},
		votersControl(voters),
	}
}

func votersControl(voters Voters) Control {
	m := &message.VotersRecord{}
	for _, v := range voters {
		r := message.VotersRecordVoter{VoterId: v.ID, VoterDirectoryId: v.DirectoryID}
		r.Endpoints = listenersOf[message.VotersRecordEndpoint](v.Endpoints)
		r.KRaftVersionFeature.MinSupportedVersion = v.MinKRaftVersion
		r.KRaftVersionFeature.MaxSupportedVersion = v.MaxKRaftVersion
		m.Voters = append(m.Voters, r)
	}
	return Control{record.ControlKRaftVoters, m}
}

// ParseVoters reads a KRaftVoters record.
func ParseVoters(value []byte) (Voters, error) {
	var m message.VotersRecord
	if err := m.ReadFrom(wire.NewReader(value), 0); err != nil {
		return nil, err
	}
	if len(m.Voters) == 0 {
		return nil, errors.New("no voters")
	}
	var voters Voters
	for _, r := range m.Voters {
		v := Voter{ID: r.VoterId, DirectoryID: r.VoterDirectoryId, MinKRaftVersion: r.KRaftVersionFeature.MinSupportedVersion,
			MaxKRaftVersion: r.KRaftVersionFeature.MaxSupportedVersion,
			Endpoints:       endpointsOf(r.Endpoints)}
		voters = voters.with(v)
	}
	return voters, nil
}
