package fakebroker_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/internal/hooks"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// usersFiles are in directories whose names resemble a broker's. A name with a slash at its end is an empty directory.
var usersFiles = []string{
	"to-delete/a.txt", "soft-delete/a.txt", "empty-delete/", "report-1.2024-delete/a.txt", "plan-2.b-future/a.txt",
	"photos-2024/a.jpg", "photos-2025/20250101120000123456.jpg", "logs-7/20250101120000123456.log", "backup-2026/",
	"step-1/draft.tmp", "lost+found/", "notes.txt",
}

// plantFiles creates files in dir, and returns a check that they are unchanged.
func plantFiles(t *testing.T, dir string, names ...string) (check func()) {
	for _, name := range names {
		parent, file := filepath.Split(name)
		require.NoError(t, os.MkdirAll(filepath.Join(dir, parent), 0o755))
		if file != "" {
			require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(name), 0o644))
		}
	}
	return func() {
		t.Helper()
		for _, name := range names {
			if strings.HasSuffix(name, "/") {
				require.DirExists(t, filepath.Join(dir, name))
				continue
			}
			content, err := os.ReadFile(filepath.Join(dir, name))
			require.NoError(t, err)
			require.Equal(t, name, string(content))
		}
	}
}

func TestAStartLeavesTheUsersDirectoriesAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		untouched := plantFiles(t, dir, usersFiles...)
		for start := range int64(2) { // on a new directory, and on one with metadata
			k := fakebroker.Start(t, fakebroker.Dir(dir), fakebroker.Topic("orders", 1))
			require.Equal(t, start, produce(connect(t, k), "orders", 0, batch(t, "book")).BaseOffset)
			time.Sleep(2 * time.Minute) // longer than file.delete.delay.ms
			require.NoError(t, k.Close())
			untouched()
		}
	})
}

func TestATopicDoesNotTakeOverTheUsersDirectory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		untouched := plantFiles(t, dir, "step-1/draft.tmp", "step-1/a.txt")
		k := fakebroker.Start(t, fakebroker.Dir(dir))
		create := message.NewCreateTopicsRequest()
		create.Topics = []message.CreatableTopic{{Name: "step", NumPartitions: 2, ReplicationFactor: 1}}
		require.Zero(t, call[*message.CreateTopicsResponse](connect(t, k), 7, create).Topics[0].ErrorCode)
		for range 2 {
			require.Equal(t, []errcode.Code{errcode.None, errcode.KafkaStorageError}, codes(t, connect(t, k), "step", 2))
			untouched()
			require.NoError(t, k.Close())
			k = fakebroker.Start(t, fakebroker.Dir(dir))
		}
		remove := message.NewDeleteTopicsRequest()
		remove.TopicNames = []string{"step"}
		require.Zero(t, call[*message.DeleteTopicsResponse](connect(t, k), 5, remove).Responses[0].ErrorCode)
		time.Sleep(2 * time.Minute)
		require.NoDirExists(t, filepath.Join(dir, "step-0"))
		untouched()
	})
}

func TestAPartitionWithAFileOfTheUserOpens(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		k := fakebroker.Start(t, fakebroker.Dir(dir), fakebroker.Topic("orders", 1))
		require.Zero(t, produce(connect(t, k), "orders", 0, batch(t, "book")).ErrorCode)
		require.NoError(t, k.Kill(t.Context(), 1))
		untouched := plantFiles(t, dir, "orders-0/.DS_Store", "orders-0/draft.tmp", "__cluster_metadata-0/film.part")
		require.NoError(t, k.Restart(t.Context(), 1))
		require.EqualValues(t, 1, produce(connect(t, k), "orders", 0, batch(t, "pen")).BaseOffset)
		untouched()
	})
}

func TestAResetLeavesTheUsersFilesAlone(t *testing.T) {
	for name, refused := range map[string]bool{
		"backup-2026/": false, "lost+found/": false,
		"photos-2025/20250101120000123456.jpg": true, "meta.properties.tmp/a.txt": true, "report-1.2024-delete/": true,
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				dir := t.TempDir()
				k := fakebroker.Start(t, fakebroker.Dir(dir), fakebroker.Topic("orders", 1))
				snapshot, err := k.Snapshot(t.Context())
				require.NoError(t, err)
				untouched := plantFiles(t, dir, name)
				if err := hooks.Reset(t.Context(), k, (*fakebroker.Snapshot)(nil)); refused {
					require.ErrorContains(t, err, "is not a broker's file")
				} else {
					require.NoError(t, err)
					require.NoError(t, hooks.Reset(t.Context(), k, snapshot))
				}
				untouched()
			})
		})
	}
}
