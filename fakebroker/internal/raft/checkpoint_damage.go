package raft

import "errors"

// damagedSuffix is appended to the name of a damaged snapshot.
const damagedSuffix = ".damaged"

// damageError is ReadCheckpoint's error for invalid content, as opposed to a read error.
type damageError struct{ error }

func (e *damageError) Unwrap() error { return e.error }

// newestWhole finds the newest undamaged snapshot and returns its voters. An older snapshot plus the log after it is
// equivalent, if the log reaches back that far. Damaged snapshots are renamed, because Apache Kafka does not start with
// them.
func (n *Node) newestWhole() (Voters, error) {
	var first error
	for i := len(n.files); i > 0; i-- {
		id := n.files[i-1].ID
		if first != nil && id.Offset < n.o.Log.StartOffset() {
			break // records are missing
		}
		voters, err := ReadCheckpoint(n.o.FS, n.o.Dir, id, nil)
		if err == nil {
			return voters, n.setAside(i, first)
		}
		if _, damaged := errors.AsType[*damageError](err); !damaged {
			return nil, err
		}
		if first == nil {
			first = err
		}
	}
	return nil, first
}

// setAside renames the snapshots from the i-th on to .damaged.
func (n *Node) setAside(i int, why error) error {
	for _, f := range n.files[i:] {
		name := n.o.path(f.ID.String() + checkpointSuffix)
		if err := n.o.FS.Rename(name, name+damagedSuffix); err != nil {
			return err
		}
		n.o.Logger.Warn("a checkpoint of the metadata is damaged and was set aside; an older one and the log have the same",
			"file", name+damagedSuffix, "err", why)
	}
	n.files = n.files[:i]
	return nil
}
