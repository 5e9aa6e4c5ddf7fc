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

// Options configure a Node.
type Options struct {
	FS  vfs.FS
	Dir string // directory of the metadata log
	Log Log    // opened in Dir

	ClusterID string
	// Self is this replica, with the endpoints where the others reach it.
	Self Voter
	// Voters are controller.quorum.voters or, with Dynamic, the initial voters of a new directory. nil means this node
	// alone. Voters stored in the log take precedence.
	Voters Voters
	// Dynamic formats a new directory with kraft.version 1, which stores the voters in the log.
	Dynamic bool
	// Bootstrap is controller.quorum.bootstrap.servers.
	Bootstrap []Endpoint
	Retention Retention

	// Transport reaches the other nodes. Without it, this node is a quorum of its own, and rejects a directory with
	// other voters.
	Transport Transport
	// CampaignAtOnce makes the first voter of a new cluster start an election without waiting for its election timeout.
	CampaignAtOnce bool
	// NewCluster is the operator's statement that no voter has metadata, so a majority may elect this one. Open then
	// rejects a log with records.
	NewCluster bool
	// AutoJoin makes an observer request to become a voter.
	AutoJoin bool
	// Changed is called after the leader or the high watermark has changed, or the disk has failed. It must not block,
	// and must not call the Node.
	Changed func()
	// Observer sees every step, for tests; see package invariants.
	Observer Observer
	// Timeouts replaces Apache Kafka's default timeouts and sizes. Its other fields are ignored. It may be nil.
	Timeouts *machine.Options
	// Rand returns a number in [0, n), for election timeouts; nil for any.
	Rand   func(n int64) int64
	Logger *slog.Logger // nil: silent
}

// Observer watches a Node in tests. invariants.Checker implements it.
type Observer interface {
	Started(who machine.Replica, e *machine.Election, log *machine.History, read func(from int64) []byte)
	Truncating(who machine.Replica, offset int64)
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

// machine returns the machine's options. static are the voters to use if the log names none.
func (o *Options) machine(static Voters) machine.Options {
	m := machine.DefaultOptions()
	if o.Timeouts != nil {
		m = *o.Timeouts
	}
	m.ClusterID = o.ClusterID
	m.Self = o.Self
	m.Static = static
	m.Bootstrap = o.Bootstrap
	m.CampaignAtOnce = o.CampaignAtOnce
	m.NewCluster = o.NewCluster
	m.AutoJoin = o.AutoJoin
	m.Rand = o.Rand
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
