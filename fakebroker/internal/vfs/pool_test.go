//go:build !windows

package vfs

import (
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"
)

func smallPool(t *testing.T, budget int) (p *pool, open func(name string) *pooledFile, dir string) {
	p, dir = &pool{budget: func() int { return budget }}, t.TempDir()
	t.Cleanup(func() {
		require.Zero(t, p.held.Len())
		require.Empty(t, p.names.children)
	})
	return p, func(name string) *pooledFile {
		path := filepath.Join(dir, name)
		require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
		f, err := p.open(path, os.O_RDWR|os.O_CREATE|os.O_TRUNC)
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, f.Close()) })
		_, err = f.WriteAt([]byte(name), 0)
		require.NoError(t, err)
		return f
	}, dir
}

func holds(t *testing.T, f *pooledFile, want string) {
	t.Helper()
	b := make([]byte, len(want))
	_, err := f.ReadAt(b, 0)
	require.NoError(t, err)
	require.Equal(t, want, string(b))
}

func TestMoreFilesAreOpenThanThereAreDescriptors(t *testing.T) {
	p, open, _ := smallPool(t, 3)
	var files []*pooledFile
	for i := range 20 {
		files = append(files, open(fmt.Sprint("file", i)))
	}
	for i, f := range files {
		holds(t, f, fmt.Sprint("file", i))
		require.NoError(t, f.Control(func(uintptr) {}))
		require.LessOrEqual(t, p.held.Len(), 3)
	}
}

func TestFilesWithoutADescriptorFollowTheirNames(t *testing.T) {
	p, open, dir := smallPool(t, 4)
	at := func(name string) string { return filepath.Join(dir, name) }
	rest := func() { p.closeIdle(dir); p.closeIdle(dir) }
	moved, replaced, removed, replacing := open("a/moved"), open("replaced"), open("b/removed"), open("replacing")
	rest()
	require.Zero(t, p.held.Len())
	require.NoError(t, p.rename(at("a"), at("c")))
	require.NoError(t, p.rename(at("replacing"), at("replaced")))
	require.NoError(t, p.removeAll(at("b")))
	other := open("a/moved")
	_, err := other.WriteAt([]byte("another"), 0)
	require.NoError(t, err)
	rest()
	require.Equal(t, 2, p.held.Len(), "files without a name keep their descriptors")
	holds(t, moved, "a/moved")
	holds(t, replaced, "replaced")
	holds(t, removed, "b/removed")
	holds(t, replacing, "replacing")
}

func TestOnlyIdleFilesOfTheDirectoryAreClosed(t *testing.T) {
	p, open, dir := smallPool(t, 10)
	idle, busy, elsewhere := open("a/idle"), open("a/busy"), open("b/idle")
	p.closeIdle(filepath.Join(dir, "a"))
	holds(t, busy, "a/busy")
	p.closeIdle(filepath.Join(dir, "a"))
	require.Equal(t, []bool{false, true, true}, []bool{idle.raw != nil, busy.raw != nil, elsewhere.raw != nil})
}

func TestAFileThatAnotherProgramReplacedIsNotWritten(t *testing.T) {
	p, open, dir := smallPool(t, 10)
	f := open("mine")
	p.closeIdle(dir)
	p.closeIdle(dir)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "theirs"), nil, 0o644))
	require.NoError(t, os.Rename(filepath.Join(dir, "theirs"), filepath.Join(dir, "mine")))
	_, err := f.WriteAt([]byte("x"), 0)
	require.ErrorIs(t, err, errReplaced)
}

func TestWithoutDescriptorsIdleFilesAndSparesGiveTheirs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, open, _ := smallPool(t, 10)
		open("idle")
		p.refill(2)
		defer p.refill(-2)
		until := func(held int) error {
			return p.retry(func() error {
				if p.held.Len()+len(p.spares) > held {
					return syscall.EMFILE
				}
				return nil
			})
		}
		require.NoError(t, until(2))
		require.Len(t, p.spares, 2, "idle files come first")
		require.NoError(t, until(0))
		err := until(-1)
		require.ErrorContains(t, err, "ulimit -n")
		require.True(t, IsFull(err))
		require.False(t, IsFull(syncFailed(err)), "nothing was made durable")
	})
}
