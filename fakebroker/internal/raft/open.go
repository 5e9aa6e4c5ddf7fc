package raft

import (
	"fmt"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/raft/machine"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire"
)

// Format prepares a directory for a new cluster. It writes the snapshot 0-0 with the given values, which are the
// feature levels.
func Format(now time.Time, o Options, values [][]byte) error {
	o.complete()
	var voters Voters
	if o.Dynamic {
		voters = o.Voters
	}
	next := func() ([]byte, bool, error) {
		if len(values) == 0 {
			return nil, false, nil
		}
		v := values[0]
		values = values[1:]
		return v, true, nil
	}
	return writeCheckpoint(o.FS, o.Dir, CheckpointID{}, voters, now.UnixMilli(), now.UnixMilli(), next)
}

// Formatted reports whether a directory already belongs to a cluster: whether it has a snapshot or a quorum-state.
func Formatted(fsys vfs.FS, dir string) (bool, error) {
	files, err := ListCheckpoints(fsys, dir)
	if err != nil || len(files) > 0 {
		return len(files) > 0, err
	}
	_, found, err := readState(fsys, dir)
	return found, err
}

// Open reads the quorum's state from the directory. The node is passive until Start, so opening another cluster's
// directory does no harm. Until then, Read returns the records that are known to be committed; for a single node, all
// of them.
func Open(now time.Time, o Options) (*Node, error) {
	o.complete()
	n := &Node{o: o, stepLock: make(chan struct{}, 1)}
	state, found, err := readState(o.FS, o.Dir)
	if err != nil {
		return nil, err
	}
	if found {
		n.election = &machine.Election{Epoch: state.LeaderEpoch, Leader: state.LeaderID,
			Voted: machine.Replica{ID: state.VotedID, DirectoryID: state.VotedDirectoryID}}
	}
	n.files, err = ListCheckpoints(o.FS, o.Dir)
	if err != nil {
		return nil, err
	}
	voters, err := n.newestWhole()
	if err != nil {
		return nil, err
	}
	if err := n.checkStart(now); err != nil {
		return nil, err
	}
	n.history, err = n.scan(voters)
	if err != nil {
		return nil, err
	}
	if err := n.checkVoters(&state, found); err != nil {
		return nil, err
	}
	if err := n.checkCatchingUp(); err != nil {
		return nil, err
	}
	n.view = view{leader: LeaderAndEpoch{NoLeader, state.LeaderEpoch}, end: n.history.End, high: n.history.End}
	if o.Transport != nil {
		n.view.high = max(n.history.Start, newest(n.files).Offset)
		// A killed process may have left writes in the page cache, and other nodes are about to rely on them.
		if err := o.Log.Flush(now); err != nil {
			return nil, err
		}
	}
	return n, nil
}

// checkStart checks that the log and the newest snapshot fit together. If the process died after fetching a snapshot,
// it resets the log to that snapshot's end. A single node never fetches one.
func (n *Node) checkStart(now time.Time) error {
	log, last := n.o.Log, newest(n.files)
	if start := log.StartOffset(); last.Offset < start {
		advice := "restore it from a backup"
		if n.o.Transport != nil {
			advice = "restore it, or copy the newest one from another controller"
		}
		return fmt.Errorf("raft: the file %s is missing: the metadata log begins at offset %d, and that checkpoint has everything before it: %s",
			n.o.path(fmt.Sprintf("%020d-*%s", start, checkpointSuffix)), start, advice)
	}
	if len(n.files) == 0 {
		return nil
	}
	epochs := log.Epochs()
	if last.Offset <= log.EndOffset() && (len(epochs) == 0 || last.Epoch <= epochs[len(epochs)-1].Epoch) {
		return nil
	}
	if n.o.Transport == nil {
		return fmt.Errorf("raft: checkpoint %s is ahead of the log, which ends at %d: was the log removed?", last, log.EndOffset())
	}
	n.o.Logger.Info("the metadata log begins after a fetched checkpoint", "checkpoint", last.String())
	return log.RestartAt(last.Offset, now)
}

// scan builds the log's History. It takes the voters from the newest snapshot and from the records after it.
func (n *Node) scan(voters Voters) (machine.History, error) {
	log := n.o.Log
	h := machine.History{Start: log.StartOffset(), End: log.EndOffset(), Checkpoints: sizes(n.files)}
	from := newest(n.files).Offset
	if voters != nil {
		h.Voters = []machine.VotersAt{{Offset: from - 1, Voters: voters}}
	}
	err := ReplayLog(log, max(h.Start, from), h.End, h.Note)
	h.Epochs = log.Epochs()
	return h, err
}

func sizes(files []CheckpointFile) []machine.Checkpoint {
	list := make([]machine.Checkpoint, len(files))
	for i, f := range files {
		list[i] = machine.Checkpoint{ID: f.ID, Size: f.Size}
	}
	return list
}

// checkVoters rejects a directory whose voters differ from the configured ones. The stored voters would continue
// without this node, and the metadata would fork.
func (n *Node) checkVoters(state *QuorumState, found bool) error {
	me, o := n.o.Self, &n.o
	if h := n.history.Voters; len(h) > 0 {
		voters := h[len(h)-1].Voters
		if o.Transport != nil {
			return nil
		}
		if len(voters) > 1 || voters[0].ID != me.ID {
			return fmt.Errorf("raft: %s: this directory belongs to a quorum of the voters %s (KRaftVoters in the metadata log), "+
				"and node %d runs a quorum of its own: "+
				"name the others in controller.quorum.bootstrap.servers, or name another data directory", o.path(""), numbers(voters.IDs()), me.ID)
		}
		if !voters.Has(machine.Replica{ID: me.ID, DirectoryID: me.DirectoryID}) {
			return fmt.Errorf("raft: %s: the voter of this directory is node %d with directory id %s, "+
				"and meta.properties has directory.id %s: restore meta.properties",
				o.path(""), me.ID, voters[0].DirectoryID, me.DirectoryID)
		}
		return nil
	}
	if ids := slices.Sorted(slices.Values(state.CurrentVoters)); found && len(ids) > 0 && !slices.Equal(ids, o.Voters.IDs()) {
		mine := fmt.Sprintf("node %d runs a quorum of its own: name all of them in controller.quorum.voters, or name another data directory", me.ID)
		if len(o.Voters) == 0 {
			mine = fmt.Sprintf("node %d is configured with none: keep controller.quorum.voters until kraft.version is 1", me.ID)
		} else if len(o.Voters) > 1 || o.Voters[0].ID != me.ID {
			mine = fmt.Sprintf("node %d is configured with the voters %s: correct controller.quorum.voters, or name another data directory",
				me.ID, numbers(o.Voters.IDs()))
		}
		return fmt.Errorf("raft: %s: this directory belongs to a quorum of the voters %s (controller.quorum.voters), and %s",
			o.path(stateFile), numbers(ids), mine)
	}
	return nil
}

// static returns the configured voters, which apply while the log names none. They match any directory id.
func (n *Node) static() Voters {
	voters := slices.Clone(n.o.Voters)
	for i := range voters {
		voters[i].DirectoryID = wire.UUID{}
	}
	return voters
}
