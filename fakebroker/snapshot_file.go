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

// Save writes the Snapshot to a file, such as testdata/seeded.tar.gz. LoadSnapshot reads it. The file is an archive of a data
// folder in Apache Kafka's format. With several brokers it has such a folder for each: broker-1, broker-2 and so on.
//
// Old data is old when it is loaded: after five minutes the broker deletes records and offsets as retention.ms and
// offsets.retention.minutes say.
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
		folder := ""
		if len(s.brokers) > 1 {
			folder = node.DirOf("", int32(i+1))
		}
		err = errors.Join(err, d.write(archive, folder))
	}
	return errors.Join(err, archive.Close(), z.Close())
}

// runningFile is in the folder of a broker that ran among others. It exists only in archives.
const runningFile = ".running"

func (d *brokerData) write(archive *tar.Writer, folder string) error {
	if d.running {
		if err := archive.WriteHeader(&tar.Header{Name: path.Join(folder, runningFile), Mode: 0o644}); err != nil {
			return err
		}
	}
	return vfs.Walk(d.disk, memoryDir, func(name string, i vfs.Info) error {
		content, err := vfs.ReadFile(d.disk, filepath.Join(memoryDir, name))
		if err != nil {
			return err
		}
		if err := archive.WriteHeader(&tar.Header{Name: path.Join(folder, name), Size: int64(len(content)), Mode: 0o644, ModTime: i.ModTime}); err != nil {
			return err
		}
		_, err = archive.Write(content)
		return err
	})
}

// LoadSnapshot reads a file that Save has written. It also reads a .tar.gz of the data folder of an Apache Kafka node.
func LoadSnapshot(file string) (*Snapshot, error) {
	f, err := os.Open(file)
	if err != nil {
		return nil, fmt.Errorf("fakebroker: load a snapshot: %w", err)
	}
	defer f.Close()
	s, err := readSnapshot(bufio.NewReader(f), math.MaxInt64)
	if err != nil {
		return nil, fmt.Errorf("fakebroker: the snapshot in %s is damaged, save it again: %w", file, err)
	}
	return s, nil
}

// readSnapshot reads what write has written. The files may have so many bytes together.
func readSnapshot(r io.Reader, most int64) (*Snapshot, error) {
	z, err := gzip.NewReader(r)
	if err != nil {
		return nil, err
	}
	files := vfs.NewMem()
	archive := tar.NewReader(z)
	content := &io.LimitedReader{R: archive, N: most}
	for {
		h, err := archive.Next()
		if err == io.EOF {
			break
		}
		if err == nil && h.Typeflag != tar.TypeDir {
			err = unpack(files, h, content)
		}
		if err != nil {
			return nil, err
		}
	}
	if _, err := io.Copy(io.Discard, z); err != nil { // the checksum is at the end
		return nil, err
	}
	return snapshotOf(files)
}

// snapshotOf gives each broker its files of an archive.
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

func unpack(files vfs.FS, h *tar.Header, r io.Reader) error {
	name := path.Clean(h.Name)
	if h.Typeflag != tar.TypeReg || !filepath.IsLocal(name) || strings.Count(name, "/") > 2 {
		return fmt.Errorf("%q is no file of a data folder", h.Name)
	}
	content, err := io.ReadAll(r)
	if err == nil && int64(len(content)) != h.Size {
		err = fmt.Errorf("%d bytes are too many", h.Size)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	name = filepath.Join(memoryDir, name)
	if err := files.MkdirAll(filepath.Dir(name)); err != nil {
		return err
	}
	return vfs.WriteFile(files, name, content)
}
