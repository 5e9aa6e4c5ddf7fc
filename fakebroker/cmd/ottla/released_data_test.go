package main

import (
	"archive/tar"
	"compress/gzip"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// Samples are written and opened in virtual time, which always starts at the same moment. So they do not expire.
// A writer takes less than sampleAge, and a reader starts after it.
const sampleAge = 2 * time.Minute

// firstRelease is the commit that wrote the oldest data directory.
const firstRelease = "3a6d761"

var sampleCodecs = []producer.Codec{producer.None, producer.Gzip, producer.Snappy, producer.LZ4, producer.Zstd}

func TestWriteReleasedData(t *testing.T) {
	to := os.Getenv("OTTLA_WRITE_RELEASED")
	if to == "" {
		t.Skip("'.ci/compat baseline' runs it")
	}
	to = filepath.Join(to, "samples")
	require.NoError(t, os.MkdirAll(to, 0o755))
	for _, brokers := range []int{1, 3} {
		synctest.Test(t, func(t *testing.T) {
			start, dir, name := time.Now(), t.TempDir(), filepath.Join(to, fmt.Sprint("brokers-", brokers))
			k, cl := startSample(t, fakebroker.Brokers(brokers), fakebroker.Dir(dir))
			fillSecurity(t, cl)
			fillSchemas(t, cl)
			fillQueues(t, k, cl, brokers)
			fillSample(t, cl, brokers)
			var c sampleContents
			c.addSchemas(t, cl)     // first, since a registry writes to its topic
			time.Sleep(time.Minute) // until the log start offsets are in their checkpoint file
			c.addData(t, k, cl)
			c.addSecurity(t, k, cl)
			c.addQueues(t, k, cl)
			c.addLeaders(t, cl)
			require.NoError(t, os.WriteFile(name+".txt", c.text(), 0o644))
			letters, err := json.MarshalIndent(sampleLetters(t, k), "", "\t")
			require.NoError(t, err)
			require.NoError(t, os.WriteFile(filepath.Join(to, "dead-letters.json"), append(letters, '\n'), 0o644))

			snapshot, err := k.Snapshot(t.Context()) // of running brokers: to open it is to recover from a crash
			require.NoError(t, err)
			require.NoError(t, snapshot.Save(name+".snapshot.tar.gz"))
			require.NoError(t, k.Stop(t.Context()))
			packDirectory(t, name+".directory.tar.gz", dir)
			require.Less(t, time.Since(start), sampleAge)
		})
	}
}

func TestReleasedDataDirectoriesOpen(t *testing.T) {
	require.FileExists(t, filepath.Join(releasedDir, firstRelease, "brokers-1.directory.tar.gz"))
	eachSample(t, "brokers-*.directory.tar.gz", func(t *testing.T, file string) {
		var brokers int
		_, err := fmt.Sscanf(filepath.Base(file), "brokers-%d", &brokers)
		require.NoError(t, err)
		requireOpensWhole(t, file, fakebroker.Brokers(brokers), fakebroker.Dir(unpackDirectory(t, file)))
	})
}

func TestReleasedSnapshotsOpen(t *testing.T) {
	eachSample(t, "brokers-*.snapshot.tar.gz", func(t *testing.T, file string) {
		snapshot, err := fakebroker.LoadSnapshot(file)
		require.NoError(t, err)
		requireOpensWhole(t, file, fakebroker.From(snapshot))
	})
}

// eachSample runs a subtest for each file of each release that matches the pattern. The quick sample has only
// firstRelease and the last one. .ci/compat runs them all.
func eachSample(t *testing.T, pattern string, test func(t *testing.T, file string)) {
	files, err := filepath.Glob(filepath.Join(releasedDir, "*", pattern))
	require.NoError(t, err)
	baseline, err := os.ReadFile(filepath.Join(releasedDir, "baseline.txt"))
	require.NoError(t, err)

	quick := slices.DeleteFunc(slices.Clone(files), func(file string) bool {
		commit := filepath.Base(filepath.Dir(file))
		return commit != firstRelease && !strings.HasPrefix(string(baseline), commit)
	})
	files = wiretest.Effort(t, quick, files)
	require.NotEmpty(t, files, pattern)

	for _, file := range files {
		t.Run(filepath.Base(filepath.Dir(file))+"/"+filepath.Base(file), func(t *testing.T) { test(t, file) })
	}
}

// requireOpensWhole compares a sample with the list that its writer made, and then works with it.
func requireOpensWhole(t *testing.T, file string, opts ...fakebroker.Option) {
	name, _, _ := strings.Cut(filepath.Base(file), ".")
	want := releasedList(t, filepath.Join(filepath.Base(filepath.Dir(file)), name+".txt"))
	kind := func(line string) string { kind, _, _ := strings.Cut(line, " "); return kind }
	kinds := map[string]bool{}
	for _, line := range want {
		kinds[kind(line)] = true
	}
	if filepath.Base(file) != "brokers-3.snapshot.tar.gz" {
		delete(kinds, "leader")
	}
	ignored := func(line string) bool { return !kinds[kind(line)] }
	want = slices.DeleteFunc(want, ignored)
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(sampleAge)
		k, cl := startSample(t, opts...)
		time.Sleep(2 * time.Second) // until the followers have fetched, and the high watermarks are back
		var got sampleContents
		got.addData(t, k, cl)
		got.addSecurity(t, k, cl)
		got.addLeaders(t, cl)
		if kinds["share-offset"] { // 3a6d761 had neither share groups nor a registry
			got.addQueues(t, k, cl)
			got.addSchemas(t, cl) // last, since a registry writes to its topic
		}
		got = slices.DeleteFunc(got, ignored)
		require.Equal(t, string(sampleContents(want).text()), string(got.text()), restoreIt)
		requireTransactionsGoOn(t, k, cl)
		if kinds["share-offset"] {
			requireQueueGoesOn(t, cl)
		}
	})
}

// addLeaders adds what only a snapshot of several running brokers keeps. After any other start there is an election.
func (c *sampleContents) addLeaders(t *testing.T, cl *client.Client) {
	topics, err := admin.New(cl).ListTopics(t.Context())
	require.NoError(t, err)
	for _, topic := range topics {
		for _, p := range topic.Partitions {
			c.add("leader %s-%d broker=%d epoch=%d isr=%v",
				topic.Name, p.ID, p.Leader, p.LeaderEpoch, slices.Sorted(slices.Values(p.ISR)))
		}
	}
}

// requireTransactionsGoOn checks that the open transaction can end, and that no producer id is given out twice.
func requireTransactionsGoOn(t *testing.T, k *fakebroker.Cluster, cl *client.Client) {
	ctx := t.Context()
	before, err := k.Transactions(ctx)
	require.NoError(t, err)
	s, err := txn.New(ctx, cl, "new")
	require.NoError(t, err)
	id, _ := s.Producer()
	for _, old := range before {
		require.Greater(t, id, old.ProducerID)
	}
	require.NoError(t, s.Do(ctx, func(ctx context.Context, tx *txn.Tx) error {
		return tx.Submit(ctx, producer.Record{Topic: "invoices", Key: []byte("new")}, nil)
	}))

	require.NoError(t, admin.New(cl).ForceTerminateTransaction(ctx, "open"))
	time.Sleep(time.Second) // until the markers are written
	o, err := k.Offsets("invoices", 0)
	require.NoError(t, err)
	require.Equal(t, [2]int64{8, 8}, [2]int64{o.LastStable, o.LogEnd}, "four records, each with its marker")
	offsets, err := admin.New(cl).ListGroupOffsets(ctx, "billing")
	require.NoError(t, err)
	require.Len(t, offsets, 1)
	require.Equal(t, "committed", offsets[0].Metadata)
}

func unpackDirectory(t *testing.T, file string) (dir string) {
	f, err := os.Open(file)
	require.NoError(t, err)
	defer f.Close()
	z, err := gzip.NewReader(f)
	require.NoError(t, err)
	dir = t.TempDir()
	for archive := tar.NewReader(z); ; {
		h, err := archive.Next()
		if err == io.EOF {
			return dir
		}
		require.NoError(t, err)
		require.True(t, filepath.IsLocal(h.Name), h.Name)
		if h.Typeflag == tar.TypeDir {
			require.NoError(t, os.MkdirAll(filepath.Join(dir, h.Name), 0o755))
			continue
		}
		content, err := io.ReadAll(archive)
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(filepath.Join(dir, h.Name), content, 0o644))
	}
}
