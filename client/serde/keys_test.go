package serde_test

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client/seam/keypage"
	"github.com/ottla-kafka/ottla/client/serde/internal/hooks"
)

func TestKeysPage(t *testing.T) { keypage.Test(t, os.Getenv("OTTLA_UPDATE") != "", hooks.Keys()) }

// Users store such pages beside their own tests, so the page's text must stay.
func TestAPageKeepsTheCommandThatWritesIt(t *testing.T) {
	t.Chdir(t.TempDir())
	require.NoError(t, os.WriteFile("mine.go", []byte("package mine\n"), 0o600))
	for _, command := range []string{"go test -run Keys -update", "make pages"} {
		page := "# Keys of Kafka's Java clients in package mine\n\n" +
			"`mine.Properties` takes these keys. It ignores keys of the other packages, so one map serves them all.\n" +
			"A test writes this page: `" + command + "`.\n\n" +
			"| key | option or field | default | what it does |\n|---|---|---|---|\n"
		require.NoError(t, os.WriteFile("KEYS.md", []byte(page), 0o600))
		keypage.Test(t, false, hooks.Keys()[:0])
		keypage.Test(t, true, hooks.Keys()[:0])
		written, err := os.ReadFile("KEYS.md")
		require.NoError(t, err)
		require.Equal(t, page, string(written))
	}
}
