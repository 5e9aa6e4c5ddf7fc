package seeds

import (
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestMutexesUnderSeeds(t *testing.T) {
	chosenSeeds(t)
	tests := build(t, "./testdata/mutexes", "")
	require.NotEmpty(t, tests)
	// Under seed 9, chance hardly ever makes a goroutine let others go first.
	err := Explore(t.Context(), tests, 7, 9, runtime.NumCPU(), func(r Run) bool {
		return assert.False(t, r.Failed || r.Stuck, "seed %d, stuck: %t\n%s", r.Seed, r.Stuck, r.Output)
	})
	require.NoError(t, err)
}

func TestMutexesInAPlainGoTest(t *testing.T) {
	chosenSeeds(t)
	tools, err := PrepareMutexes(t.Context(), ".", cacheDir(t))
	require.NoError(t, err)
	file := filepath.Join(t.TempDir(), "overlay.json")
	require.NoError(t, tools.SaveOverlay(file))
	cmd := exec.CommandContext(t.Context(), tools.command,
		"test", "-overlay="+file, "-vet=off", "-count=5", "-cpu=1,4", "-timeout=2m", "./testdata/mutexes")
	cmd.Env = tools.env
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", out)
}

func TestSaveOverlayReplacesOnlyAnOverlay(t *testing.T) {
	tools, err := PrepareMutexes(t.Context(), ".", cacheDir(t))
	require.NoError(t, err)
	file := filepath.Join(t.TempDir(), "overlay.json")
	for range 2 {
		require.NoError(t, tools.SaveOverlay(file))
	}
	require.NoError(t, os.WriteFile(file, []byte("package orders\n"), 0o644))
	require.ErrorContains(t, tools.SaveOverlay(file), "is no overlay of ottla: name another file")

	// Replacing a link or a device would take it from others.
	link := filepath.Join(t.TempDir(), "link.json")
	require.NoError(t, os.WriteFile(file, nil, 0o644))
	if err := os.Symlink(file, link); err != nil {
		t.Skip("this system allows no symbolic link:", err)
	}
	require.ErrorContains(t, tools.SaveOverlay(link), "is no overlay of ottla: name another file")
}
