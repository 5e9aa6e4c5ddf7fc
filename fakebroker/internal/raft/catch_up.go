package raft

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
)

// catchingUpFile is an empty marker file. A static voter that starts without records keeps it until it has every
// committed record. So a restart in between cannot make a partial log look complete. See machine/catch_up.go.
const catchingUpFile = "catching-up"

// checkCatchingUp sets History.CatchingUp from the marker file, and creates the file for an empty static voter.
func (n *Node) checkCatchingUp() error {
	o, h := &n.o, &n.history
	switch {
	case o.NewCluster && h.End > 0:
		return fmt.Errorf("raft: %s has the metadata of the cluster %s: --new-cluster is only for the first start, so leave it out", o.Dir, o.ClusterID)
	case o.NewCluster:
		return n.caughtUp()
	case o.Transport == nil || len(o.Voters) < 2 || !slices.Contains(o.Voters.IDs(), o.Self.ID):
		return nil
	}
	_, err := o.FS.Stat(o.path(catchingUpFile))
	switch {
	case !errors.Is(err, fs.ErrNotExist):
		h.CatchingUp = true
		return err
	case h.End > 0 || len(h.Voters) > 0:
		return nil
	}
	h.CatchingUp = true
	f, err := o.FS.Open(o.path(catchingUpFile), vfs.Create)
	if err != nil {
		return err
	}
	return errors.Join(f.Close(), o.FS.SyncDir(o.Dir))
}

// caughtUp removes the catching-up marker file.
func (n *Node) caughtUp() error {
	err := n.o.FS.Remove(n.o.path(catchingUpFile))
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	}
	return n.o.FS.SyncDir(n.o.Dir)
}

// CatchingUp reports whether this voter began with an empty log, and does not have every committed record yet.
func (n *Node) CatchingUp() bool { return n.currentView().catchingUp }
