package interop

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// buildWithLastRelease builds a program of peers/testdata with the source of the last release, and returns its binary.
// It needs the git history.
func buildWithLastRelease(t *testing.T, program string) string {
	baseline, err := os.ReadFile(root + "/fakebroker/testdata/released/baseline.txt")
	require.NoError(t, err)
	return buildWithRelease(t, strings.TrimSpace(string(baseline)), program)
}

func buildWithRelease(t *testing.T, commit, program string) string {
	tree := t.TempDir()
	const script = `git archive "$1" | tar -x -C "$2"
		cp -R "fakebroker/interop/peers/testdata/$3" "$2/fakebroker/interop/worker"
		go build -C "$2/fakebroker/interop" -trimpath -o "$2/worker" ./worker`
	build := exec.Command("bash", "-eo", "pipefail", "-c", script, "bash", commit, tree, program)
	build.Dir = root
	out, err := build.CombinedOutput()
	require.NoError(t, err, "%s", out)
	return filepath.Join(tree, "worker")
}
