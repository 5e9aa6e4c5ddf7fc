package vfs

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestACopiedFolderIsOfOneMomentAndItsOwn(t *testing.T) {
	from, to := t.TempDir(), filepath.Join(t.TempDir(), "copy")
	var fs OSFS
	files := map[string]string{"meta": "m", "a/1.log": "done", "a/2.log": "grows", "a/2.index": "2", "b/1.log": "grows, too000", "a/x.tmp": "-", "gone/1.log": "-"}
	for name, content := range files {
		require.NoError(t, fs.MkdirAll(filepath.Join(from, filepath.Dir(name))))
		require.NoError(t, WriteFile(fs, filepath.Join(from, name), []byte(content)))
	}
	kind := func(name string) CopyKind {
		switch {
		case filepath.Base(name) == "gone" || filepath.Ext(name) == ".tmp":
			return CopyNot
		case filepath.Ext(name) == ".log":
			return CopyLog
		}
		return CopyBytes
	}
	written := func(name string, size int64) (int64, error) {
		if strings.HasSuffix(filepath.ToSlash(name), "b/1.log") {
			return size - int64(len("000")), nil
		}
		return size, nil
	}
	change := func(dir string) {
		for _, name := range []string{"a/2.log", "b/1.log", "a/2.index"} {
			f, err := fs.Open(filepath.Join(dir, name), ReadWrite)
			require.NoError(t, err)
			_, err = f.Append([]byte(" more"))
			require.NoError(t, err)
			require.NoError(t, f.Close())
		}
		require.NoError(t, WriteFileAtomic(fs, filepath.Join(dir, "meta"), []byte("new"), false))
	}
	require.NoError(t, CopyDir(from, to, func(f func()) { f(); change(from) }, kind, written))
	files["b/1.log"] = "grows, too"
	delete(files, "a/x.tmp")
	delete(files, "gone/1.log")
	copied := func(dir string) map[string]string {
		found := make(map[string]string)
		require.NoError(t, Walk(fs, dir, func(name string, _ Info) error {
			content, err := ReadFile(fs, filepath.Join(dir, name))
			found[name] = string(content)
			return err
		}))
		return found
	}
	require.Equal(t, files, copied(to))
	before := copied(from)
	change(to)
	require.NoError(t, fs.RemoveAll(filepath.Join(to, "a/1.log")))
	require.Equal(t, before, copied(from))

	one, err := os.Stat(filepath.Join(from, "a/2.log"))
	require.NoError(t, err)
	two, err := os.Stat(filepath.Join(to, "a/2.log"))
	require.NoError(t, err)
	require.False(t, os.SameFile(one, two))
	require.ErrorIs(t, CopyDir(from, to, func(f func()) { f() }, kind, written), os.ErrExist)
}
