package fakebroker

import (
	"archive/tar"
	"bufio"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path"
	"path/filepath"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/node"
	"github.com/ottla-kafka/ottla/fakebroker/internal/storage"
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
	w := bufio.NewWriter(tmp)
	err = errors.Join(s.write(w), w.Flush(), tmp.Chmod(0o644), tmp.Close())
	if err == nil {
		err = os.Rename(tmp.Name(), file)
	}
	if err != nil {
		return errors.Join(fmt.Errorf("fakebroker: save a snapshot in %s: %w", file, err), os.Remove(tmp.Name()))
	}
	return nil
}

func (s *Snapshot) write(w io.Writer) error {
	z := gzip.NewWriter(w)
	archive := tar.NewWriter(z)
	var err error
	for i, d := range s.brokers {
		dataDir := ""
		if len(s.brokers) > 1 {
			dataDir = node.DirOf("", int32(i+1))
		}
		err = errors.Join(err, d.write(archive, dataDir))
	}
	return errors.Join(err, archive.Close(), z.Close())
}

// runningFile marks the data of a broker that was running in a cluster of several. It exists only in archives.
const runningFile = ".running"

func (d *brokerData) write(archive *tar.Writer, dataDir string) error {
	if d.running {
		if err := archive.WriteHeader(&tar.Header{Name: path.Join(dataDir, runningFile), Mode: 0o644}); err != nil {
			return err
		}
	}
	return vfs.Walk(d.disk, memoryDir, func(name string, i vfs.Info) error {
		content, err := vfs.ReadFile(d.disk, filepath.Join(memoryDir, name))
		if err != nil {
			return err
		}
		if err := archive.WriteHeader(&tar.Header{Name: path.Join(dataDir, name), Size: int64(len(content)), Mode: 0o644, ModTime: i.ModTime}); err != nil {
			return err
		}
		_, err = archive.Write(content)
		return err
	})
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
	s, err := readSnapshot(bufio.NewReader(f), limit)
	switch {
	case errors.Is(err, errSnapshotTooLarge):
		return nil, fmt.Errorf("fakebroker: the snapshot in %s unpacks to more than %d MiB, "+
			"a third of the memory that the process may use: "+
			"unpack it with tar, and use Dir", file, limit>>20)
	case err != nil:
		return nil, fmt.Errorf("fakebroker: the snapshot in %s is damaged, save it again: %w", file, err)
	}
	return s, nil
}

var errSnapshotTooLarge = errors.New("the snapshot is too large")

// readSnapshot reads what write has written. limit bounds the unpacked archive, with its headers.
func readSnapshot(r io.Reader, limit int64) (*Snapshot, error) {
	z, err := gzip.NewReader(r)
	if err != nil {
		return nil, err
	}
	unpacked := &io.LimitedReader{R: z, N: min(limit, math.MaxInt64-1) + 1}
	files := vfs.NewMem()
	err = unpackAll(files, unpacked)
	if err == nil {
		_, err = io.Copy(io.Discard, unpacked) // the checksum is at the end
	}
	switch {
	case unpacked.N == 0:
		return nil, errSnapshotTooLarge
	case err != nil:
		return nil, err
	}
	return snapshotOf(files)
}

func unpackAll(files vfs.FS, unpacked *io.LimitedReader) error {
	archive := tar.NewReader(unpacked)
	buffer := make([]byte, 64<<10)
	for {
		h, err := archive.Next()
		switch {
		case err == io.EOF:
			return nil
		case err != nil:
			return err
		case h.Typeflag == tar.TypeDir:
			continue
		case h.Size >= unpacked.N: // refuse it before any of it is unpacked
			return errSnapshotTooLarge
		}
		before := unpacked.N
		if err := unpackFile(files, h, archive, buffer); err != nil {
			return err
		}
		unpacked.N = min(unpacked.N, before-h.Size) // the holes of a sparse file take memory, too
	}
}

// snapshotOf splits the files of an archive by broker.
func snapshotOf(files *vfs.MemFS) (*Snapshot, error) {
	of, missing := storage.ReadMetaProperties(files, memoryDir)
	if missing == nil {
		return &Snapshot{brokers: []*brokerData{{of: of, disk: files}}}, nil
	}
	s := new(Snapshot)
	for id := int32(1); ; id++ {
		dir := node.DirOf(memoryDir, id)
		if _, err := files.Stat(dir); err != nil {
			break
		}
		d := &brokerData{disk: vfs.NewMem(), running: files.Remove(filepath.Join(dir, runningFile)) == nil}
		var err error
		d.of, err = storage.ReadMetaProperties(files, dir)
		if err = errors.Join(err, vfs.CopyTree(d.disk, memoryDir, files, dir)); err != nil {
			return nil, err
		}
		s.brokers = append(s.brokers, d)
	}
	if len(s.brokers) < 2 {
		return nil, missing
	}
	return s, nil
}

// unpackFile copies one file of an archive through buffer, so a large file is in memory only once.
func unpackFile(files vfs.FS, h *tar.Header, r io.Reader, buffer []byte) error {
	name := path.Clean(h.Name)
	if h.Typeflag != tar.TypeReg || !filepath.IsLocal(name) || strings.Count(name, "/") > 2 {
		return fmt.Errorf("%q is no file of a data folder", h.Name)
	}
	target := filepath.Join(memoryDir, name)
	if err := files.MkdirAll(filepath.Dir(target)); err != nil {
		return err
	}
	f, err := files.Open(target, vfs.Create|vfs.Truncated)
	if err != nil {
		return err
	}
	for left := h.Size; left > 0 && err == nil; left -= int64(len(buffer)) {
		part := buffer[:min(left, int64(len(buffer)))]
		_, err = io.ReadFull(r, part)
		if err == nil {
			_, err = f.Append(part)
		}
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return fmt.Errorf("%q: %w", name, err)
	}
	return nil
}
