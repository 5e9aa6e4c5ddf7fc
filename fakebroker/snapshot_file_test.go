package fakebroker_test

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/internal/archive"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
)

func saved(t testing.TB) string {
	k := fakebroker.Start(t, fakebroker.Topic("orders", 2))
	s, err := k.Snapshot(t.Context())
	require.NoError(t, err)
	file := filepath.Join(t.TempDir(), "seeded.tar.gz")
	require.NoError(t, s.Save(file))
	return file
}

func TestASnapshotSurvivesInAFile(t *testing.T) {
	file := saved(t)
	s, err := fakebroker.LoadSnapshot(file)
	require.NoError(t, err)
	again := filepath.Join(t.TempDir(), "again.tar.gz")
	require.NoError(t, s.Save(again))
	require.NoError(t, s.Save(again), "it may exist")
	require.NoError(t, fakebroker.Start(t, fakebroker.From(s)).AwaitTopic(t.Context(), "orders"))
	files, err := os.ReadDir(filepath.Dir(again))
	require.NoError(t, err)
	require.Len(t, files, 1, "nothing else is left")

	require.ErrorContains(t, s.Save(filepath.Join(file, "x")), "save a snapshot")
	_, err = fakebroker.LoadSnapshot(again + "x")
	require.ErrorIs(t, err, os.ErrNotExist)
}

func TestADamagedSnapshotIsAnError(t *testing.T) {
	file := saved(t)
	_, err := fakebroker.LoadSnapshot(file)
	require.NoError(t, err)
	whole, err := os.ReadFile(file)
	require.NoError(t, err)
	refused := file + " is damaged, save it again: "
	for n := 0; n < len(whole); n += 1 + len(whole)/50 {
		require.NoError(t, os.WriteFile(file, whole[:n], 0o600))
		_, err := fakebroker.LoadSnapshot(file)
		require.ErrorContains(t, err, refused)

		flipped := bytes.Clone(whole)
		flipped[n] ^= 0x10
		require.NoError(t, os.WriteFile(file, flipped, 0o600))
		if _, err := fakebroker.LoadSnapshot(file); err != nil {
			require.ErrorContains(t, err, refused)
		} else {
			require.Equal(t, unpacked(t, whole), unpacked(t, flipped), "a few bits mean nothing")
		}
	}
}

// unpacked returns the files of the first broker in a saved snapshot.
func unpacked(t *testing.T, saved []byte) map[string]string {
	nodes, err := archive.Read(bytes.NewReader(saved), 1<<30)
	require.NoError(t, err)
	disk := nodes[0].Disk
	files := make(map[string]string)
	require.NoError(t, vfs.Walk(disk, archive.Dir, func(name string, _ vfs.Info) error {
		content, err := vfs.ReadFile(disk, filepath.Join(archive.Dir, name))
		files[name] = string(content)
		return err
	}))
	return files
}
