package consumer_test

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
)

// The sample of this file has the group of withKeyDown, whose offset has a list of SetAside. It is a snapshot, because
// a list counts only in the cluster and the topic that it was written for.

const asideSampleFile = "set-aside.tar.gz"

// .ci/compat baseline runs this test.
func TestWriteReleasedAsideLists(t *testing.T) {
	dir := t.TempDir()
	if to := os.Getenv("OTTLA_WRITE_RELEASED"); to != "" {
		dir = filepath.Join(to, "samples")
		require.NoError(t, os.MkdirAll(dir, 0o755))
	}
	file := filepath.Join(dir, asideSampleFile)
	withKeyDown(t, func(t *testing.T, fl *fleet, _ *endpoint) {
		snapshot, err := fl.k.Snapshot(t.Context())
		require.NoError(t, err)
		require.NoError(t, snapshot.Save(file))
	})
	continueAsideSample(t, file)
}

func TestReleasedAsideListsContinue(t *testing.T) {
	files, err := filepath.Glob("../fakebroker/testdata/released/*/" + asideSampleFile)
	require.NoError(t, err)
	require.NotEmpty(t, files)
	for _, file := range files {
		t.Run(filepath.Base(filepath.Dir(file)), func(t *testing.T) { continueAsideSample(t, file) })
	}
}

func continueAsideSample(t *testing.T, file string) {
	synctest.Test(t, func(t *testing.T) {
		snapshot, err := fakebroker.LoadSnapshot(file)
		require.NoError(t, err)
		k := fakebroker.Start(t, fakebroker.From(snapshot), fewInternalPartitions)
		cl, err := client.New(client.Cluster(k))
		require.NoError(t, err)
		defer cl.Close()
		fl := &fleet{t: t, k: k, cl: cl}
		require.Regexp(t, "^aside1=", fl.metadata(), "the sample lacks the format that it is there for")

		e := &endpoint{t: t}
		e.back.Store(true)
		running(t, fl.member(), e.inOrder, asideOptions()...)
		fl.awaitOrders()
		e.once(t, downRecords)
		for key := range e.newest.Range {
			require.Equal(t, "down", key, "the other keys were finished")
		}
		require.Greater(t, e.attempt.Load(), int64(1), "the list has the failed attempts")
		require.Empty(t, fl.metadata())
	})
}
