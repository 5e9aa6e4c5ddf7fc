package vfs

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
)

// strictCalls are the real disk under the rules of Windows: a name cannot change while a file at or below it is open.
type strictCalls struct{ handles sync.Map } // *strictFile: its absolute name

var errInUse = errors.New("the file is in use")

type strictFile struct {
	*os.File
	calls *strictCalls
}

func (f *strictFile) Close() error {
	defer f.calls.handles.Delete(f)
	return f.File.Close()
}

func (s *strictCalls) open(name string, mode int) (rawFile, error) {
	f, err := os.OpenFile(name, mode, 0o644)
	if err != nil {
		return nil, err
	}
	file := &strictFile{f, s}
	s.handles.Store(file, absolute(name))
	return file, nil
}

func (s *strictCalls) unlessInUse(call func() error, names ...string) error {
	for _, open := range s.handles.Range {
		for _, name := range names {
			if rest, err := filepath.Rel(absolute(name), open.(string)); err == nil && filepath.IsLocal(rest) {
				return errInUse
			}
		}
	}
	return call()
}

func (s *strictCalls) rename(from, to string) error {
	return s.unlessInUse(func() error { return os.Rename(from, to) }, from, to)
}

func (s *strictCalls) remove(name string) error {
	return s.unlessInUse(func() error { return os.Remove(name) }, name)
}

func (s *strictCalls) removeAll(name string) error {
	return s.unlessInUse(func() error { return os.RemoveAll(name) }, name)
}

// filesOnDisk returns all files below the working directory, orphans too.
func filesOnDisk(t *testing.T) (names []string) {
	require.NoError(t, filepath.WalkDir(".", func(name string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() {
			names = append(names, filepath.ToSlash(name))
		}
		return err
	}))
	return names
}

func TestOpenFilesOutliveTheirNamesUnderTheRulesOfWindows(t *testing.T) {
	for name, c := range map[string]struct {
		change func(systemCalls) error
		left   []string
	}{
		"rename":           {func(s systemCalls) error { return s.rename("a/b/f", "a/g") }, []string{"a/g", "new"}},
		"rename directory": {func(s systemCalls) error { return s.rename("a", "c") }, []string{"c/b/f", "new"}},
		"replace":          {func(s systemCalls) error { return s.rename("new", "a/b/f") }, []string{"a/b/f"}},
		"remove":           {func(s systemCalls) error { return s.remove("a/b/f") }, []string{"new"}},
		"remove all":       {func(s systemCalls) error { return s.removeAll("a") }, []string{"new"}},
		"remove, then the directories": {func(s systemCalls) error {
			return errors.Join(s.remove("a/b/f"), s.rename("a", "c"), s.remove("c/b"), s.removeAll("c"))
		}, []string{"new"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			require.NoError(t, os.MkdirAll("a/b", 0o755))
			require.NoError(t, os.WriteFile("new", []byte("other"), 0o644))
			strict := new(strictCalls)
			r := newReopener(strict)
			writer, err := r.open("a/b/f", os.O_RDWR|os.O_CREATE|os.O_EXCL|os.O_TRUNC)
			require.NoError(t, err)
			_, err = writer.WriteAt([]byte("one"), 0)
			require.NoError(t, err)
			reader, err := r.open("a/b/f", os.O_RDONLY)
			require.NoError(t, err)
			require.ErrorIs(t, c.change(strict), errInUse, "without the reopener")

			var reads sync.WaitGroup
			var failed error
			reads.Go(func() {
				for i := 0; i < 200 && failed == nil; i++ {
					_, failed = reader.ReadAt(make([]byte, 3), 0)
				}
			})
			require.NoError(t, c.change(reopenerCalls{r}))
			reads.Wait()
			require.NoError(t, failed, "reads meanwhile")

			_, err = writer.WriteAt([]byte("two"), 3)
			require.NoError(t, errors.Join(err, writer.Sync(), writer.Close()))
			for _, name := range filesOnDisk(t) {
				entries, err := r.readDir(filepath.Dir(name))
				require.NoError(t, err)
				for _, e := range entries {
					require.False(t, isOrphan(e.Name()), e.Name())
				}
			}
			got := make([]byte, 6)
			_, err = reader.ReadAt(got, 0)
			require.NoError(t, errors.Join(err, reader.Close()))
			require.Equal(t, "onetwo", string(got))
			require.Equal(t, c.left, filesOnDisk(t))
			require.ErrorIs(t, reader.Sync(), ErrClosed)
		})
	}
}

// reopenerCalls lets a test make the same calls with and without a reopener.
type reopenerCalls struct{ *reopener }

func (r reopenerCalls) open(name string, mode int) (rawFile, error) {
	return r.reopener.open(name, mode)
}

func TestOrphansOfAKilledProcessAreRemoved(t *testing.T) {
	t.Chdir(t.TempDir())
	require.NoError(t, os.WriteFile("1-1"+orphanSuffix, nil, 0o644))
	entries, err := newReopener(new(strictCalls)).readDir(".")
	require.NoError(t, err)
	require.Empty(t, entries)
	require.Empty(t, filesOnDisk(t))
}

func TestPathsKeepTheirSeparator(t *testing.T) {
	require.Equal(t, "/kafka-logs/orders-0", Join("/kafka-logs", "orders-0"))
	require.Equal(t, "/kafka-logs", Dir("/kafka-logs/orders-0"))
	dir := t.TempDir()
	require.Equal(t, filepath.Join(dir, "orders-0"), Join(dir, "orders-0"))
	require.Equal(t, dir, Dir(Join(dir, "orders-0")))
}

func TestTheRealDiskKnowsItsFreeSpace(t *testing.T) {
	total, usable := DiskSpace(OSFS{}, t.TempDir())
	require.Positive(t, usable)
	require.GreaterOrEqual(t, total, usable)
}
