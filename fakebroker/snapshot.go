package fakebroker

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/storage/checkpoint"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
)

// Snapshot is the data of a cluster at one moment, in memory. It is independent of the cluster, never changes, and can start any
// number of clusters. See From.
type Snapshot struct {
	brokers  []*brokerData
	dataTime time.Time // when the data was last written, or later

	// dirs is set instead of in-memory data when one fork copies a cluster with a Dir. They become its Dir and
	// MoreDirs.
	dirs      []string
	temporary bool // dirs are removed when the test ends
}

// brokerData is one broker's part of a Snapshot.
type brokerData struct {
	of      checkpoint.MetaProperties // its cluster id and node id
	disk    *vfs.MemFS                // the data, under memoryDir; nil if it is in Snapshot.dirs
	more    []string                  // the log dirs besides the first
	single  bool                      // only one fork uses it, so it needs no further clone
	running bool                      // copied from a running broker in a cluster of several
}

// Snapshot returns the data of all brokers at one moment, with everything that was acknowledged before the call. The cluster
// continues to run. It may also be stopped, but not closed.
func (k *Cluster) Snapshot(ctx context.Context) (*Snapshot, error) {
	s, err := k.copy(ctx, "")
	if err != nil {
		return nil, err
	}
	for i, d := range s.brokers {
		d.single = false
		if d.disk != nil {
			continue
		}
		d.disk, d.more = vfs.NewMem(), siblingDirs(memoryDir, len(d.more))
		for j, dir := range k.brokers[i].dirsIn(s.dirs) {
			err = errors.Join(err, vfs.CopyTree(d.disk, d.dirs()[j], vfs.OSFS{}, dir))
		}
	}
	if err = errors.Join(err, s.remove()); err != nil {
		return nil, fmt.Errorf("fakebroker: snapshot of %s: %w", k.settings.Dir, err)
	}
	return &Snapshot{brokers: s.brokers, dataTime: s.dataTime}, nil
}

// dirs returns the log dirs in memory.
func (d *brokerData) dirs() []string { return append([]string{memoryDir}, d.more...) }

// siblingDirs returns names for n further log dirs next to first.
func siblingDirs(first string, n int) (dirs []string) {
	for i := range n {
		dirs = append(dirs, fmt.Sprintf("%s-%d", first, i+2))
	}
	return dirs
}

// remove deletes the directories of a copy on disk.
func (s *Snapshot) remove() (err error) {
	for _, dir := range s.dirs {
		err = errors.Join(err, os.RemoveAll(dir))
	}
	return err
}

// loadCopy gives a new broker the copied data.
func (b *broker) loadCopy(d *brokerData) error {
	b.copied, b.resumes = true, d.running
	switch s := b.k.settings; {
	case d.disk == nil: // it is in Dir
	case s.Dir != "":
		for i, dir := range d.dirs() {
			// A reset leaves lost+found and empty directories, so they must not count.
			if paths, err := brokerFiles(b.dirs[i]); err != nil || len(paths) > 0 {
				if err := vacant(b.dirs[i]); err != nil {
					return err
				}
			}
			if err := vfs.CopyTree(b.fs, b.dirs[i], d.disk, dir); err != nil {
				return err
			}
		}
	case s.PowerCuts:
		b.fs = d.disk.Durable()
	case d.single:
		b.fs = d.disk
	default:
		b.fs = d.disk.Clone()
	}
	return nil
}

// From makes Start and New begin with the data of a Snapshot. Any number of clusters can use one Snapshot, also at the
// same time:
//
//	k := fakebroker.Start(t, fakebroker.From(seeded))
//
// A Snapshot holds no settings such as User or Config: pass them again. Topic leaves an existing topic unchanged. The
// brokers, their ids, the cluster id and the feature levels come with the data. New returns an error if Brokers, NodeID
// or ClusterID differ, or if Feature is used. With a Dir the data is copied to that directory, which must be empty or
// new; further log dirs are beside it.
func From(s *Snapshot) Option {
	if s == nil {
		s = &Snapshot{}
	}
	return func(t *Settings) { t.from = s }
}

// conflicts returns an error for each setting that contradicts the copied data.
func (s *Snapshot) conflicts(want *Settings) (errs []error) {
	if len(s.brokers) == 0 {
		return []error{errors.New("From has no Snapshot: check the error of the call that returns it")}
	}
	of := s.brokers[0].of
	if n := len(s.brokers); want.Brokers != n {
		errs = append(errs, fmt.Errorf("there are %d brokers, but the copied data belongs to %d: leave out Brokers", want.Brokers, n))
	}
	if id := want.Properties["node.id"]; id != "" && id != fmt.Sprint(of.NodeID) {
		errs = append(errs, fmt.Errorf("node.id is %s, but the copied data belongs to node %d: leave out NodeID", id, of.NodeID))
	}
	if id := want.ClusterID; id != "" && id != of.ClusterID {
		errs = append(errs, fmt.Errorf("the cluster id is %s, but the copied data belongs to %s: leave out ClusterID", id, of.ClusterID))
	}
	if len(want.MoreDirs) > 0 {
		errs = append(errs, errors.New("the copied data has its log dirs: use AddLogDir where the first cluster starts"))
	}
	if len(want.Features) > 0 {
		errs = append(errs, errors.New("the copied data has its feature levels: use Feature where the first cluster starts"))
	}
	return errs
}
