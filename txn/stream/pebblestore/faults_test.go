package pebblestore

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"github.com/stretchr/testify/require"
)

// call returns the rows of the Apply with a number. Seven such calls fill a memtable.
func call(n int) map[string][]byte {
	return map[string][]byte{fmt.Sprintf("%06d", n): noise(uint64(n), 100_000), "last": fmt.Append(nil, n), "": {}}
}

// held returns how many calls a Store has. The test fails unless these are the first ones, and whole.
func held(t *testing.T, s *Store) (n int, err error) {
	t.Helper()
	last := "-1"
	err = s.Scan([]byte("0"), []byte("z"), func(key, value []byte) bool {
		if string(key) == "last" {
			last = string(value)
			return true
		}
		require.True(t, bytes.Equal(call(n)[string(key)], value), "row %d is %q", n, key)
		n++
		return true
	})
	if err == nil {
		require.Equal(t, fmt.Sprint(n-1), last)
	}
	return n, err
}

// fill makes the calls from one number up to another, or to the first error. It returns the number that is next.
func fill(s *Store, from, to int) (int, error) {
	for n := from; n < to; n++ {
		if err := s.Apply(call(n)); err != nil {
			return n, err
		}
	}
	return to, nil
}

func TestOpenSaysWhatIsWrong(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "notes.txt")
	require.NoError(t, os.WriteFile(file, nil, 0o600))
	refused := func(want, dir string, opts ...Option) {
		t.Helper()
		_, err := Open(dir, opts...)
		require.ErrorContains(t, err, want)
	}
	refused("the name of the directory is empty", "")
	refused("Memory is 64 bytes, and must be at least 4194304", dir, Memory(64))
	refused("use a directory that the process can write to", file)
	refused(dir+`: the directory has other files, such as "notes.txt": use a new or empty one`, dir)
	require.NoDirExists(t, filepath.Join(dir, database))

	volume := filepath.Join(dir, "volume")
	require.NoError(t, os.MkdirAll(filepath.Join(volume, "lost+found"), 0o700))
	open(t, volume, nil, Logger(nil))
	refused("another process or Store has the directory open", volume)
	t.Chdir(dir)
	refused("another process or Store has the directory open", "volume")
}

// memory returns a directory for Open, and a file system in memory that has it too.
func memory(t *testing.T) (string, *vfs.MemFS) {
	if runtime.GOOS == "windows" {
		t.Skip("Pebble's file system in memory does not take the paths of Windows")
	}
	return t.TempDir(), vfs.NewCrashableMem()
}

func TestAPowerCutLosesOnlyTheLastCalls(t *testing.T) {
	dir, fs := memory(t)
	r, n, lost := rand.New(rand.NewPCG(3, 4)), 0, 0
	for range 15 {
		s := open(t, dir, on(fs))
		kept, err := held(t, s)
		require.NoError(t, err)
		require.GreaterOrEqual(t, kept, n-8, "at most a memtable is lost")
		lost += n - kept
		n, err = fill(s, kept, kept+1+r.IntN(25))
		require.NoError(t, err)
		fs = fs.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: []int{0, 50, 99}[r.IntN(3)], RNG: r})
		require.NoError(t, s.Close())
	}
	require.Positive(t, lost, "Apply does not sync")
}

// The disk is full from some operation on: of the first Open, a log, a flush, a compaction, Close or the second Open.
func TestAFullDiskIsAnErrorAndLosesNothing(t *testing.T) {
	for room, full := int64(0), true; full; room += 1 + room/6 {
		dir, fs := memory(t)
		var used atomic.Int64
		filling := on(errorfs.Wrap(fs, errorfs.InjectorFunc(func(op errorfs.Op) error {
			switch op.Kind {
			case errorfs.OpCreate, errorfs.OpReuseForWrite, errorfs.OpRename, errorfs.OpFileWrite, errorfs.OpFileSync,
				errorfs.OpFileSyncData, errorfs.OpFileSyncTo:
				if used.Add(1) > room {
					return &os.PathError{Op: "write", Path: op.Path, Err: syscall.ENOSPC}
				}
			}
			return nil
		})))
		var done int
		var err error
		for i := 0; i < 2 && err == nil; i++ {
			var s *Store
			if s, err = Open(dir, small, quiet, filling); err == nil {
				done, err = fill(s, done, done+20)
				closing := s.Close()
				require.True(t, err == nil || err == closing, "Apply: %v, Close: %v", err, closing)
				err = closing
			}
		}
		if full = used.Load() > room; full {
			require.ErrorIs(t, err, syscall.ENOSPC, "room %d", room)
			require.Regexp(t, "the disk is full: .* Make room and start again", err.Error())
		}
		s := open(t, dir, on(fs))
		kept, err := held(t, s)
		require.NoError(t, err)
		require.Contains(t, []int{done, done + 1}, kept, "room %d", room)
		require.NoError(t, s.Close())
	}
}

func TestWritesWaitForCompactionUntilItFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir, fs := memory(t)
		stuck := make(chan struct{})
		s := open(t, dir, on(errorfs.Wrap(fs, errorfs.InjectorFunc(func(op errorfs.Op) error {
			stack := make([]byte, 1<<14)
			if op.Kind == errorfs.OpCreate && bytes.Contains(stack[:runtime.Stack(stack, false)], []byte(".compact(")) {
				<-stuck
				return errors.New("the disk is gone")
			}
			return nil
		}))))
		time.AfterFunc(time.Minute, func() { close(stuck) })
		n, err := fill(s, 0, 500)
		require.ErrorContains(t, err, "the disk is gone. Remove the cause and start again")
		require.Less(t, n, 8*(maxSublevels+5))
		_, again := s.Get([]byte("last"))
		require.Equal(t, err, again)
	})
}

// Each file overlaps only its neighbours. That makes many sublevels, but Pebble sees no need for a compaction.
func TestWritesDoNotWaitForACompactionThatNeverComes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir, fs := memory(t)
		s := open(t, dir, on(fs))
		for i := range byte(maxSublevels) {
			require.NoError(t, s.db.Set(rowKey([]byte{i}), nil, nil))
			require.NoError(t, s.db.Set(rowKey([]byte{i + 1}), nil, nil))
			require.NoError(t, s.db.Flush())
		}
		synctest.Wait()
		require.EqualValues(t, maxSublevels, s.db.Metrics().Levels[0].Sublevels)
		limit := time.AfterFunc(time.Minute, func() { s.health.fail(errors.New("the write still waits")) })
		defer limit.Stop()
		require.NoError(t, s.Apply(call(1)))
	})
}

func TestDamageIsAnErrorOrLosesOnlyTheLastCalls(t *testing.T) {
	whole := t.TempDir()
	s := open(t, whole)
	_, err := fill(s, 0, 20)
	require.NoError(t, err)
	require.NoError(t, s.Close())
	files, err := os.ReadDir(filepath.Join(whole, database))
	require.NoError(t, err)

	reported := map[string]bool{}
	for _, f := range files {
		for how, damage := range map[string]func([]byte) []byte{
			"deleted":     func([]byte) []byte { return nil },
			"cut":         func(b []byte) []byte { return b[:len(b)/2] },
			"flipped":     func(b []byte) []byte { b[len(b)/2] ^= 1; return b },
			"end flipped": func(b []byte) []byte { b[len(b)-20] ^= 1; return b },
		} {
			if info, _ := f.Info(); info.Size() < 20 && how != "deleted" {
				continue
			}
			dir := t.TempDir()
			require.NoError(t, os.CopyFS(dir, os.DirFS(whole)))
			path := filepath.Join(dir, database, f.Name())
			b, err := os.ReadFile(path)
			require.NoError(t, errors.Join(err, os.Remove(path)))
			if b = damage(b); b != nil {
				require.NoError(t, os.WriteFile(path, b, 0o600))
			}
			s, err := Open(dir, small, quiet)
			if err == nil {
				_, _ = held(t, s) // Close has the error too
				err = s.Close()
			}
			if err != nil {
				require.Regexp(t, "(?s)the data is damaged: .* Delete the directory and start again", err.Error(), f.Name(), how)
				reported[strings.Trim(f.Name(), "0123456789.-")] = true
			}
		}
	}
	require.Subset(t, reported, map[string]bool{"sst": true, "MANIFEST": true, "marker.manifest.000001.MANIFEST": true})
}
