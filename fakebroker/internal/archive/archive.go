// Package archive writes and reads the files of snapshots. Such a file is a .tar.gz of a data directory in Apache
// Kafka's format, or of one for each broker: broker-1, broker-2 and so on.
package archive

import (
	"archive/tar"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"math"
	"path"
	"path/filepath"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/node"
	"github.com/ottla-kafka/ottla/fakebroker/internal/storage"
	"github.com/ottla-kafka/ottla/fakebroker/internal/storage/checkpoint"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
)

// Dir is the log dir of a broker in memory.
const Dir = "/kafka-logs"

// Node is the data of one broker.
type Node struct {
	Of      checkpoint.MetaProperties // its cluster id and node id
	Disk    *vfs.MemFS                // the data, under Dir
	Running bool                      // copied from a running broker in a cluster of several
	Written time.Time                 // when the data was last written, or later; Read gives all nodes the same
}

// Write writes the data of brokers as one archive.
func Write(w io.Writer, nodes []Node) error {
	z := gzip.NewWriter(w)
	archive := tar.NewWriter(z)
	var err error
	for i, d := range nodes {
		dataDir := ""
		if len(nodes) > 1 {
			dataDir = node.DirOf("", int32(i+1))
		}
		err = errors.Join(err, d.write(archive, dataDir))
	}
	return errors.Join(err, archive.Close(), z.Close())
}

// runningFile marks the data of a broker that was running in a cluster of several. It exists only in archives.
const runningFile = ".running"

func (d *Node) write(archive *tar.Writer, dataDir string) error {
	if d.Running {
		if err := archive.WriteHeader(&tar.Header{Name: path.Join(dataDir, runningFile), Mode: 0o644}); err != nil {
			return err
		}
	}
	return vfs.Walk(d.Disk, Dir, func(name string, i vfs.Info) error {
		content, err := vfs.ReadFile(d.Disk, filepath.Join(Dir, name))
		if err != nil {
			return err
		}
		h := &tar.Header{Name: path.Join(dataDir, name), Size: int64(len(content)), Mode: 0o644, ModTime: i.ModTime}
		if name == checkpoint.MetaPropertiesFile && d.Written.After(i.ModTime) { // a copy in virtual time has older files
			h.ModTime = d.Written
		}
		if err := archive.WriteHeader(h); err != nil {
			return err
		}
		_, err = archive.Write(content)
		return err
	})
}

// ErrTooLarge says that an archive unpacks to more than the limit.
var ErrTooLarge = errors.New("the snapshot is too large")

// Read reads what Write has written. limit bounds the unpacked archive, with its headers.
func Read(r io.Reader, limit int64) ([]Node, error) {
	z, err := gzip.NewReader(r)
	if err != nil {
		return nil, err
	}
	unpacked := &io.LimitedReader{R: z, N: min(limit, math.MaxInt64-1) + 1}
	files := vfs.NewMem()
	written, err := unpackAll(files, unpacked)
	if err == nil {
		_, err = io.Copy(io.Discard, unpacked) // the checksum is at the end
	}
	switch {
	case unpacked.N == 0:
		return nil, ErrTooLarge
	case err != nil:
		return nil, err
	}

	nodes, err := nodesOf(files)
	for i := range nodes {
		nodes[i].Written = written
	}
	return nodes, err
}

// unpackAll returns the time of the newest file.
func unpackAll(files vfs.FS, unpacked *io.LimitedReader) (newest time.Time, _ error) {
	archive := tar.NewReader(unpacked)
	buffer := make([]byte, 64<<10)
	for {
		h, err := archive.Next()
		switch {
		case err == io.EOF:
			return newest, nil
		case err != nil:
			return newest, err
		case h.Typeflag == tar.TypeDir:
			continue
		case h.Size >= unpacked.N: // refuse it before any of it is unpacked
			return newest, ErrTooLarge
		}
		if h.ModTime.After(newest) {
			newest = h.ModTime
		}

		before := unpacked.N
		if err := unpackFile(files, h, archive, buffer); err != nil {
			return newest, err
		}
		unpacked.N = min(unpacked.N, before-h.Size) // the holes of a sparse file take memory, too
	}
}

// nodesOf splits the files of an archive by broker.
func nodesOf(files *vfs.MemFS) ([]Node, error) {
	of, missing := storage.ReadMetaProperties(files, Dir)
	if missing == nil {
		return []Node{{Of: of, Disk: files}}, nil
	}
	var nodes []Node
	for id := int32(1); ; id++ {
		dir := node.DirOf(Dir, id)
		if _, err := files.Stat(dir); err != nil {
			break
		}
		d := Node{Disk: vfs.NewMem(), Running: files.Remove(filepath.Join(dir, runningFile)) == nil}
		var err error
		d.Of, err = storage.ReadMetaProperties(files, dir)
		if err = errors.Join(err, vfs.CopyTree(d.Disk, Dir, files, dir)); err != nil {
			return nil, err
		}
		nodes = append(nodes, d)
	}
	if len(nodes) < 2 {
		return nil, missing
	}
	return nodes, nil
}

// unpackFile copies one file of an archive through buffer, so a large file is in memory only once.
func unpackFile(files vfs.FS, h *tar.Header, r io.Reader, buffer []byte) error {
	name := path.Clean(h.Name)
	if h.Typeflag != tar.TypeReg || !filepath.IsLocal(name) || strings.Count(name, "/") > 2 {
		return fmt.Errorf("%q is no file of a data directory", h.Name)
	}
	target := filepath.Join(Dir, name)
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
