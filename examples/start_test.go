package examples

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// In a new module, the README's go get brings all that the command and the README's programs need, without go mod tidy.
func TestReadmeStartsInAModuleOfYourOwn(t *testing.T) {
	root, err := filepath.Abs("..")
	require.NoError(t, err)
	dir, env := t.TempDir(), append(os.Environ(), "GOFLAGS=", "GOWORK=off", "GOSUMDB=off")
	run := func(args ...string) string {
		cmd := exec.Command("go", args...)
		cmd.Dir, cmd.Env = dir, env
		out, err := cmd.CombinedOutput()
		require.NoError(t, err, "go %s: %s", args, out)
		return strings.TrimSpace(string(out))
	}
	out, err := exec.Command("go", "list", "-deps", "../fakebroker/cmd/ottla").CombinedOutput() // fills the cache, which is the only source below
	require.NoError(t, err, "%s", out)
	env = append(env, "GOPROXY=file:///"+strings.TrimPrefix(filepath.ToSlash(run("env", "GOMODCACHE")), "/")+"/cache/download")
	run("mod", "init", "shop")
	run("mod", "edit", "-replace", "github.com/ottla-kafka/ottla="+root)
	get := regexp.MustCompile(`\$ go (get [^#\n]+).*\n\$ go tool ottla dev `).FindStringSubmatch(readme(t))
	require.NotNil(t, get)
	run(strings.Fields(get[1])...)
	require.Contains(t, run("list", "-deps", "tool"), "/cmd/ottla")
	const examples = "github.com/ottla-kafka/ottla/examples/"
	run("list", "-deps", examples+"produce", examples+"consume", examples+"pipeline", examples+"secured")
}
