package loss_test

import (
	"io/fs"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// harmless are the files that call such a method without this package, and why they may.
var harmless = map[string]string{
	"cmd/ottla/internal/kafkacli/client_metrics.go": "it changes only subscriptions of metrics",
	"cmd/ottla/internal/kafkacli/streams_groups.go": "it deletes only an application's own topics, by a flag that says so",
	"cmd/ottla/internal/streams/reset.go":           "it deletes only an application's own topics, after its plan",
	"cmd/ottla/internal/groups/config.go":           "it changes only the configs of a group",
	"cmd/ottla/internal/serve/serve_procs.go":       "it creates the topics of its own cluster",
	"cmd/ottla/internal/serve/dev_state.go":         "it creates the topics of its own cluster",
}

func TestEveryChangeToTopicsIsGuarded(t *testing.T) {
	changes := regexp.MustCompile(`\.((Alter|Replace)Configs|CreatePartitions|(Create|Ensure|Delete)Topics|DeleteRecords)\b`)
	guards := regexp.MustCompile(`loss\.Change\b|refuseInternal\(`)
	root, seen := os.DirFS("../../.."), 0
	for _, dir := range []string{"cmd", "console"} {
		require.NoError(t, fs.WalkDir(root, dir, func(path string, _ fs.DirEntry, err error) error {
			if !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
				return err
			}
			code, err := fs.ReadFile(root, path)
			if call := changes.Find(code); call != nil && harmless[path] == "" {
				seen++
				assert.True(t, guards.Match(code), "%s calls %s: show the Losses of a loss.Change first", path, call)
			}
			return err
		}))
	}
	require.NotZero(t, seen)
}
