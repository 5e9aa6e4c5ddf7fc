package vfs

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/windows"
)

func TestAFullDiskOfWindowsIsFull(t *testing.T) {
	require.True(t, IsFull(&os.PathError{Op: "write", Err: windows.ERROR_DISK_FULL}))
}

func TestRenameWaitsForAVirusScanner(t *testing.T) {
	name := filepath.Join(t.TempDir(), "f")
	scanner, err := os.Create(name)
	require.NoError(t, err)
	time.AfterFunc(20*time.Millisecond, func() { scanner.Close() })
	require.NoError(t, OSFS{}.Rename(name, name+".deleted"))
}
