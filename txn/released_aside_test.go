package txn_test

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
)

// The sample of this file has a group whose offset has the list that Transform commits with SetAside. Of 600 records
// with ten keys, those of two keys are unfinished, and the output of the others is committed.

const listSampleFile = "transform-set-aside.tar.gz"

// .ci/compat baseline runs this test.
func TestWriteReleasedTransactionalLists(t *testing.T) {
	dir := t.TempDir()
	if to := os.Getenv("OTTLA_WRITE_RELEASED"); to != "" {
		dir = filepath.Join(to, "samples")
		require.NoError(t, os.MkdirAll(dir, 0o755))
	}
	require.FileExists(t, writeListSample(t, dir))
}

func TestReleasedTransactionalListsContinue(t *testing.T) {
	files, err := filepath.Glob("../fakebroker/testdata/released/*/" + listSampleFile)
	require.NoError(t, err)
	require.NotEmpty(t, files)
	for _, file := range files {
		t.Run(filepath.Base(filepath.Dir(file)), func(t *testing.T) { continueListSample(t, file) })
	}
	t.Run("this tree", func(t *testing.T) { continueListSample(t, writeListSample(t, t.TempDir())) })
}

func writeListSample(t *testing.T, dir string) (file string) {
	file = filepath.Join(dir, listSampleFile)
	inKeyOutage(t, 10, among(0, 3), func(t *testing.T, o *keyOutage) {
		o.leaveList()
		snapshot, err := o.k.Snapshot(t.Context())
		require.NoError(t, err)
		require.NoError(t, snapshot.Save(file))
	})
	return file
}

func continueListSample(t *testing.T, file string) {
	synctest.Test(t, func(t *testing.T) {
		snapshot, err := fakebroker.LoadSnapshot(file)
		require.NoError(t, err)
		k := fakebroker.Start(t, fakebroker.From(snapshot), fewInternalPartitions)
		o := &keyOutage{plant: &plant{t: t, k: k, cl: connect(t, k), parts: 1, wrote: 600}, keys: 10, down: among()}
		require.Regexp(t, "^aside1=!", o.metadata(), "the sample lacks the format that it is there for")
		require.Len(t, o.outcome(), 480)

		o.pod("b").transform(o.handle, withAside...)
		o.requireExact()
	})
}
