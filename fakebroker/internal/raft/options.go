package raft

import (
	"log/slog"
	"math/rand/v2"
	"path"
	"strconv"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/raft/machine"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
)

// Options say where and as whom a Node lives.
type Options struct {
	FS  vfs.FS
	Dir string // folder of the metadata log
	Log Log    // opened in Dir

	ClusterID string
	// Self is this replica, with the endpoints where the others reach it.
	Self Voter
	// Voters are controller.quorum.voters, or, with Dynamic, the first voters of a new folder; nil for this node alone. A
	// folder that names voters decides for itself.
	Voters Voters
	// Dynamic gives a new folder kraft.version 1: its voters stand in the log.
	Dynamic bool
	// Bootstrap is controller.quorum.bootstrap.servers.
	Bootstrap []Endpoint
	Retention Retention

	// Transport reaches the other nodes. Without it this node is a quorum of its own, and refuses a folder with other
	// voters.
	Transport Transport
	// CampaignAtOnce has the first voter of a new cluster stand for election without waiting for a leader first.
	CampaignAtOnce bool
	// NewCluster is the operator's word that no voter has metadata: a majority elects this one. Open refuses a log with records.
	NewCluster bool
	// AutoJoin has an observer ask to become a voter.
	AutoJoin bool
	// Changed is called after another node leads, more is committed, or the disk has failed. It must not block, and must not
	// call the Node.
	Changed func()
	// Observer is told every step, for tests; see package invariants.
	Observer Observer
	// Patience replaces Apache Kafka's timeouts; only those fields count. Nil for the defaults.
	Patience *machine.Options
	// Rand returns a number in [0, n), for election timeouts; nil for any.
	Rand   func(n int64) int64
	Logger *slog.Logger // nil: silent
}

// Observer is somebody who looks on. A invariants.Ledger is one.
type Observer interface {
	Started(who machine.Replica, e *machine.Election, log *machine.History, read func(from int64) []byte)
	Cutting(who machine.Replica, offset int64)
	Stepped(who machine.Replica, m *machine.Machine, ev machine.Event, e *machine.Effects, next machine.Event)
}

func (o *Options) complete() {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	if o.Rand == nil {
		o.Rand = rand.Int64N
	}
	o.Self.MaxKRaftVersion = 1
	if o.Voters == nil {
		o.Voters = Voters{o.Self}
	}
}

// machine is what the machine has to know. static are the voters if the folder names none.
func (o *Options) machine(static Voters) machine.Options {
	m := machine.DefaultOptions()
	if o.Patience != nil {
		m = *o.Patience
	}
	m.ClusterID, m.Self, m.Static, m.Bootstrap = o.ClusterID, o.Self, static, o.Bootstrap
	m.CampaignAtOnce, m.NewCluster, m.AutoJoin, m.Rand = o.CampaignAtOnce, o.NewCluster, o.AutoJoin, o.Rand
	return m
}

func (o *Options) path(name string) string { return path.Join(o.Dir, name) }

func numbers(ids []int32) string {
	words := make([]string, len(ids))
	for i, id := range ids {
		words[i] = strconv.Itoa(int(id))
	}
	return strings.Join(words, ", ")
}
