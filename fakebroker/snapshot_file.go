package fakebroker

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/ottla-kafka/ottla/fakebroker/internal/archive"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
)

// Save writes the Snapshot to a file, such as testdata/seeded.tar.gz. LoadSnapshot reads it. The file is an archive of
// a data directory in Apache Kafka's format, or of one for each broker: broker-1, broker-2 and so on.
//
// Records keep their timestamps. Five minutes after a start, the broker deletes the records and offsets that are older
// than retention.ms and offsets.retention.minutes.
func (s *Snapshot) Save(file string) error {
	if len(s.brokers) == 0 {
		return fmt.Errorf("fakebroker: save a snapshot in %s: it is empty: use Cluster.Snapshot", file)
	}
	if more := s.brokers[0].more; len(more) > 0 {
		return fmt.Errorf("fakebroker: save a snapshot in %s: the cluster has %d log dirs, and a file has room for one", file, len(more)+1)
	}
	tmp, err := os.CreateTemp(filepath.Dir(file), filepath.Base(file)+".tmp-")
	if err != nil {
		return fmt.Errorf("fakebroker: save a snapshot: %w", err)
	}
	var nodes []archive.Node
	for _, d := range s.brokers {
		nodes = append(nodes, archive.Node{Of: d.of, Disk: d.disk, Running: d.running, Written: s.dataTime})
	}
	w := bufio.NewWriter(tmp)
	err = errors.Join(archive.Write(w, nodes), w.Flush(), tmp.Chmod(0o644), tmp.Close())
	if err == nil {
		err = os.Rename(tmp.Name(), file)
	}
	if err != nil {
		return errors.Join(fmt.Errorf("fakebroker: save a snapshot in %s: %w", file, err), os.Remove(tmp.Name()))
	}
	return nil
}

// LoadSnapshot reads a file that Save has written. It also reads a .tar.gz of the data directory of an Apache Kafka
// node.
//
// The data is unpacked into memory. It may take a third of the memory that the process may use; see MemoryLimit.
func LoadSnapshot(file string) (*Snapshot, error) {
	f, err := os.Open(file)
	if err != nil {
		return nil, fmt.Errorf("fakebroker: load a snapshot: %w", err)
	}
	defer f.Close()
	limit := vfs.ProcessQuota.Limit()
	nodes, err := archive.Read(bufio.NewReader(f), limit)
	switch {
	case errors.Is(err, archive.ErrTooLarge):
		return nil, fmt.Errorf("fakebroker: the snapshot in %s unpacks to more than %d MiB, "+
			"a third of the memory that the process may use: "+
			"unpack it with tar, and use Dir", file, limit>>20)
	case err != nil:
		return nil, fmt.Errorf("fakebroker: the snapshot in %s is damaged, save it again: %w", file, err)
	}
	s := new(Snapshot)
	for _, n := range nodes {
		s.brokers = append(s.brokers, &brokerData{of: n.Of, disk: n.Disk, running: n.Running})
		s.dataTime = n.Written
	}
	return s, nil
}
