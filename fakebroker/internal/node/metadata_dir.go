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

// hasMetadata reports whether a data directory has a metadata log. An unreadable one counts too, so that opening it
// reports the error.
func (n *Node) hasMetadata() bool {
	return slices.ContainsFunc(append([]string{n.metadataPath()}, n.o.Dirs...), func(dir string) bool {
		files, err := n.o.FS.List(vfs.Join(dir, storage.TopicPartition{Topic: storage.MetadataTopic}.String()))
		return (err != nil && !errors.Is(err, fs.ErrNotExist)) || slices.ContainsFunc(files, func(f vfs.Info) bool {
			return f.Name == "quorum-state" || strings.HasSuffix(f.Name, ".checkpoint")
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

// metadataDir returns the directory of the metadata log. It opens that directory if it is not one of the log dirs.
func (n *Node) metadataDir(logs *storage.Manager) (storage.DirState, error) {
	path := n.metadataPath()
	for _, other := range n.o.Dirs {
		if other == path || n.o.Peers == nil {
			continue
		}
		log := vfs.Join(other, storage.TopicPartition{Topic: storage.MetadataTopic}.String())
		if _, err := n.o.FS.Stat(log); err == nil { // a voter with a new, empty log would forget its votes
			return storage.DirState{}, fmt.Errorf("the metadata log is %s, and is expected in %s: set metadata.log.dir=%s", log, path, other)
		}
	}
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
