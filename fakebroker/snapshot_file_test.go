package fakebroker

import (
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
)

func saved(t testing.TB) string {
	k := Start(t, Topic("orders", 2))
	s, err := k.Snapshot(t.Context())
	require.NoError(t, err)
	file := filepath.Join(t.TempDir(), "seeded.tar.gz")
	require.NoError(t, s.Save(file))
	return file
}

func TestASnapshotSurvivesInAFile(t *testing.T) {
	file := saved(t)
	s, err := LoadSnapshot(file)
	require.NoError(t, err)
	again := filepath.Join(t.TempDir(), "again.tar.gz")
	require.NoError(t, s.Save(again))
	require.NoError(t, s.Save(again), "it may exist")
	require.NoError(t, Start(t, From(s)).AwaitTopic(t.Context(), "orders"))
	files, err := os.ReadDir(filepath.Dir(again))
	require.NoError(t, err)
	require.Len(t, files, 1, "nothing else is left")

	require.ErrorContains(t, s.Save(filepath.Join(file, "x")), "save a snapshot")
	_, err = LoadSnapshot(again + "x")
	require.ErrorIs(t, err, os.ErrNotExist)
}

func TestADamagedSnapshotIsAnError(t *testing.T) {
	file := saved(t)
	s, err := LoadSnapshot(file)
	require.NoError(t, err)
	whole, err := os.ReadFile(file)
	require.NoError(t, err)
	refused := file + " is damaged, save it again: "
	for n := 0; n < len(whole); n += 1 + len(whole)/50 {
		require.NoError(t, os.WriteFile(file, whole[:n], 0o600))
		_, err := LoadSnapshot(file)
		require.ErrorContains(t, err, refused)

		flipped := bytes.Clone(whole)
		flipped[n] ^= 0x10
		require.NoError(t, os.WriteFile(file, flipped, 0o600))
		if read, err := LoadSnapshot(file); err != nil {
			require.ErrorContains(t, err, refused)
		} else {
			require.Equal(t, tree(t, s.brokers[0].disk), tree(t, read.brokers[0].disk), "a few bits mean nothing")
		}
	}
}

// Whatever is in the file, it is read or refused; what is read can be written and read again.
func FuzzReadSnapshot(f *testing.F) {
	s := &Snapshot{brokers: []*brokerData{{disk: vfs.NewMem()}}} // a broker in the background would confuse the fuzzer
	for name, content := range map[string]string{"meta.properties": "version=1\nnode.id=1\ncluster.id=x\n", "orders-0/log": "records"} {
		require.NoError(f, s.brokers[0].disk.MkdirAll(filepath.Join(memoryDir, "orders-0")))
		require.NoError(f, vfs.WriteFile(s.brokers[0].disk, filepath.Join(memoryDir, name), []byte(content)))
	}
	var file bytes.Buffer
	require.NoError(f, s.write(&file))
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
		s, err := readSnapshot(&file, 1<<20)
		if err != nil {
			return
		}
		var out bytes.Buffer
		require.NoError(t, s.write(&out))
		again, err := readSnapshot(&out, 1<<20)
		require.NoError(t, err)
		require.Equal(t, tree(t, s.brokers[0].disk), tree(t, again.brokers[0].disk))
	})
}

func tree(t *testing.T, disk vfs.FS) map[string]string {
	files := make(map[string]string)
	require.NoError(t, vfs.Walk(disk, memoryDir, func(name string, _ vfs.Info) error {
		content, err := vfs.ReadFile(disk, filepath.Join(memoryDir, name))
		files[name] = string(content)
		return err
	}))
	return files
}

func TestSnapshotsHaveALimitAndTakeTheirSizeInMemory(t *testing.T) {
	const size = 16 << 20
	s := &Snapshot{brokers: []*brokerData{{disk: vfs.NewMem()}}}
	require.NoError(t, s.brokers[0].disk.MkdirAll(memoryDir))
	for name, content := range map[string][]byte{"meta.properties": []byte("version=1\nnode.id=1\ncluster.id=x\n"),
		"log": make([]byte, size)} {
		require.NoError(t, vfs.WriteFile(s.brokers[0].disk, filepath.Join(memoryDir, name), content))
	}
	var file bytes.Buffer
	require.NoError(t, s.write(&file))
	read := func(limit int64) (allocated uint64, err error) {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, err = readSnapshot(bytes.NewReader(file.Bytes()), limit)
		runtime.ReadMemStats(&after)
		return after.TotalAlloc - before.TotalAlloc, err
	}
	allocated, err := read(size + 4096)
	require.NoError(t, err)
	require.Less(t, allocated, uint64(size+size/2))
	allocated, err = read(size / 100)
	require.ErrorIs(t, err, errSnapshotTooLarge)
	require.Less(t, allocated, uint64(size/4))
	_, err = read(size + 1024)
	require.ErrorIs(t, err, errSnapshotTooLarge, "the headers count")
}
