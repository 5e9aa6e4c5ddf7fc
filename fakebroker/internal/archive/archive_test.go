package archive

import (
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
)

// Whatever is in the file, it is read or refused; what is read can be written and read again.
func FuzzReadSnapshot(f *testing.F) {
	s := []Node{{Disk: vfs.NewMem()}} // a broker in the background would confuse the fuzzer
	for name, content := range map[string]string{"meta.properties": "version=1\nnode.id=1\ncluster.id=x\n",
		"orders-0/log": "records"} {
		require.NoError(f, s[0].Disk.MkdirAll(filepath.Join(Dir, "orders-0")))
		require.NoError(f, vfs.WriteFile(s[0].Disk, filepath.Join(Dir, name), []byte(content)))
	}
	var file bytes.Buffer
	require.NoError(f, Write(&file, s))
	z, err := gzip.NewReader(&file)
	require.NoError(f, err)
	archive, err := io.ReadAll(z)
	require.NoError(f, err)
	f.Add(archive)
	f.Fuzz(func(t *testing.T, archive []byte) { // not the compressed file: its checksum would stop nearly everything
		var file bytes.Buffer
		z, _ := gzip.NewWriterLevel(&file, gzip.NoCompression)
		_, err := z.Write(archive)
		require.NoError(t, errors.Join(err, z.Close()))
		s, err := Read(&file, 1<<20)
		if err != nil {
			return
		}
		var out bytes.Buffer
		require.NoError(t, Write(&out, s))
		again, err := Read(&out, 1<<20)
		require.NoError(t, err)
		require.Equal(t, tree(t, s[0].Disk), tree(t, again[0].Disk))
	})
}

func tree(t *testing.T, disk vfs.FS) map[string]string {
	files := make(map[string]string)
	require.NoError(t, vfs.Walk(disk, Dir, func(name string, _ vfs.Info) error {
		content, err := vfs.ReadFile(disk, filepath.Join(Dir, name))
		files[name] = string(content)
		return err
	}))
	return files
}

func TestSnapshotsHaveALimitAndTakeTheirSizeInMemory(t *testing.T) {
	const size = 16 << 20
	s := []Node{{Disk: vfs.NewMem()}}
	require.NoError(t, s[0].Disk.MkdirAll(Dir))
	for name, content := range map[string][]byte{"meta.properties": []byte("version=1\nnode.id=1\ncluster.id=x\n"),
		"log": make([]byte, size)} {
		require.NoError(t, vfs.WriteFile(s[0].Disk, filepath.Join(Dir, name), content))
	}
	var file bytes.Buffer
	require.NoError(t, Write(&file, s))
	read := func(limit int64) (allocated uint64, err error) {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, err = Read(bytes.NewReader(file.Bytes()), limit)
		runtime.ReadMemStats(&after)
		return after.TotalAlloc - before.TotalAlloc, err
	}
	allocated, err := read(size + 4096)
	require.NoError(t, err)
	require.Less(t, allocated, uint64(size+size/2))
	allocated, err = read(size / 100)
	require.ErrorIs(t, err, ErrTooLarge)
	require.Less(t, allocated, uint64(size/4))
	_, err = read(size + 1024)
	require.ErrorIs(t, err, ErrTooLarge, "the headers count")
}
