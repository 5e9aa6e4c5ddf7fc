package node

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/loggers"
	"github.com/ottla-kafka/ottla/fakebroker/internal/storage"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
)

// metadataPath returns metadata.log.dir, or else the first log dir.
func (n *Node) metadataPath() string {
	return cmp.Or(n.o.Config.String("metadata.log.dir"), n.o.Dirs[0])
}

// metadataLog returns the path that the metadata log has in a data directory.
func metadataLog(dir string) string {
	return vfs.Join(dir, storage.TopicPartition{Topic: storage.MetadataTopic}.String())
}

// hasMetadata reports whether a data directory has a metadata log. An unreadable one counts too, so that opening it
// reports the error.
func (n *Node) hasMetadata() bool {
	return slices.ContainsFunc(append([]string{n.metadataPath()}, n.o.Dirs...), func(dir string) bool {
		files, err := n.o.FS.List(metadataLog(dir))
		return (err != nil && !errors.Is(err, fs.ErrNotExist)) || slices.ContainsFunc(files, func(f vfs.Info) bool {
			hasRecords := strings.HasSuffix(f.Name, ".log") && f.Size > 0
			return hasRecords || f.Name == "quorum-state" || strings.HasSuffix(f.Name, ".checkpoint")
		})
	})
}

// checkNotZooKeeper rejects the data of a ZooKeeper-based broker. It has no metadata log, so a start would set all its
// partitions aside.
func (n *Node) checkNotZooKeeper() error {
	if dir := n.metadataPath(); storage.OfZooKeeper(n.o.FS, dir) {
		return fmt.Errorf("%s belongs to a broker with ZooKeeper: migrate it to KRaft with Apache Kafka 3.9 first, or use another directory", dir)
	}
	return nil
}

// checkMetadataPath rejects a metadata log in another log dir, as after two disks were swapped. With a new, empty log a
// broker would set all its partitions aside, and a voter would forget its votes.
func (n *Node) checkMetadataPath() error {
	path := n.metadataPath()
	for _, other := range n.o.Dirs {
		if vfs.Clean(other) == vfs.Clean(path) || !n.exists(metadataLog(other)) {
			continue
		}
		if n.exists(metadataLog(path)) {
			return fmt.Errorf("there are two metadata logs, %s and %s: move away the one that lacks your topics, and name the "+
				"directory of the other first", metadataLog(path), metadataLog(other))
		}
		remedy := "name " + other + " first among the data directories"
		if n.o.Config.String("metadata.log.dir") != "" {
			remedy = "set metadata.log.dir=" + other
		}
		return fmt.Errorf("the metadata log is %s, and is expected in %s: %s", metadataLog(other), path, remedy)
	}
	return nil
}

func (n *Node) exists(path string) bool {
	_, err := n.o.FS.Stat(path) // opening the directory reports other errors
	return err == nil
}

// partitionsWithoutMetadata describes partitions whose metadata log is missing, or returns "". A new cluster would set
// them all aside, so such a node must not found one.
func (n *Node) partitionsWithoutMetadata() string {
	if n.hasMetadata() {
		return ""
	}
	dir := n.dirWithPartitions()
	if dir == "" {
		return ""
	}
	return fmt.Sprintf("%s has partitions, and %s has no metadata log", dir, n.metadataPath())
}

// checkMayFound is for a node that cannot get the metadata from another node. It rejects partitions without metadata.
func (n *Node) checkMayFound() error {
	problem := n.partitionsWithoutMetadata()
	switch {
	case problem == "":
		return nil
	case n.o.Peers == nil || n.o.Peers.Private:
		return fmt.Errorf("%s: check the mounts, and name all data directories. For a new cluster, name empty ones", problem)
	}
	return fmt.Errorf("%s: check the mounts and --data. --new-cluster founds a cluster without the old topics", problem)
}

// metadataDir returns the directory of the metadata log. It opens that directory if it is not one of the log dirs.
func (n *Node) metadataDir(logs *storage.Manager) (storage.DirState, error) {
	path := n.metadataPath()
	for _, dir := range logs.Dirs() {
		if dir.Path == path {
			return dir, dir.Err
		}
	}
	if err := n.openMetadataDir(path, logs.ClusterID()); err != nil {
		return storage.DirState{}, err
	}
	return n.storage.Dirs()[0], nil
}

// openMetadataDir locks a directory that holds only metadata, and reads or writes its meta.properties. leave closes it.
func (n *Node) openMetadataDir(path, clusterID string) (err error) {
	o := &n.o
	n.storage, err = storage.NewManager(storage.ManagerOptions{FS: o.FS, Dirs: []string{path}, ClusterID: clusterID, NodeID: o.NodeID, NewUUID: o.NewUUID,
		Logger:       loggers.Named(o.Logger, loggers.Logs),
		OnDirFailure: func(dir string, err error) { n.halt(fmt.Errorf("log dir %s has failed: %w", dir, err)) }}, time.Now())
	if err != nil {
		return fmt.Errorf("open the directory of the metadata: %w", err)
	}
	return nil
}
