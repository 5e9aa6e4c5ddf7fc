package manual

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// bin is the directory of the command ottla.
var bin string

func TestMain(m *testing.M) {
	var err error
	if bin, err = os.MkdirTemp("", "ottla-manual"); err != nil {
		panic(err)
	}
	defer os.RemoveAll(bin)
	m.Run()
}

var buildCommand = sync.OnceValue(func() error {
	build := exec.Command("go", "build", "-o", bin, "./fakebroker/cmd/ottla")
	build.Dir, build.Stderr = root, os.Stderr
	return build.Run()
})

func command(t *testing.T, args ...string) *exec.Cmd {
	require.NoError(t, buildCommand())
	return exec.Command(filepath.Join(bin, "ottla"), args...)
}

var helps = map[string]string{} // by the words of the command

// help returns what 'ottla WORDS --help' prints, or "" if it fails.
func help(t *testing.T, words ...string) string {
	key := strings.Join(words, " ")
	if _, ok := helps[key]; !ok {
		out, err := command(t, append(strings.Fields(key), "--help")...).Output()
		if helps[key] = string(out); err != nil {
			helps[key] = ""
		}
	}
	return helps[key]
}

// subcommands returns the commands below the given one.
func subcommands(t *testing.T, words ...string) (names []string) {
	_, list, _ := strings.Cut(help(t, words...), "\nCommands:\n")
	prefix := regexp.QuoteMeta(strings.Join(words, " ") + " ")
	for _, m := range regexp.MustCompile(`(?m)^  (?:`+prefix+`)?([a-z][a-z-]*)`).FindAllStringSubmatch(list, -1) {
		names = append(names, m[1])
	}
	return names
}

// helpTexts returns the help of a command and of all commands below it.
func helpTexts(t *testing.T, words ...string) []string {
	texts := []string{help(t, words...)}
	for _, name := range subcommands(t, words...) {
		texts = append(texts, helpTexts(t, append(words[:len(words):len(words)], name)...)...)
	}
	return texts
}

var (
	quoted = regexp.MustCompile(`'[^']*'|"[^"]*"`)
	// calls finds the arguments of ottla, up to the end of the command.
	calls = regexp.MustCompile(`(?m)(?:^|[\s(])ottla ([^|;&#)\n]*)`)
)

// checkCommands returns the commands and flags of ottla in a script that do not exist.
func checkCommands(t *testing.T, script string) (problems []string) {
	script = quoted.ReplaceAllString(strings.ReplaceAll(script, "\\\n", " "), "TEXT")
	for _, call := range calls.FindAllStringSubmatch(script, -1) {
		ownArgs, _, _ := strings.Cut(call[1], " -- ")
		args := strings.Fields(ownArgs)
		depth := 0
		for depth < len(args) && args[depth][0] >= 'a' && len(subcommands(t, args[:depth]...)) > 0 {
			depth++
		}
		if help(t, args[:depth]...) == "" {
			problems = append(problems, fmt.Sprintf("there is no command 'ottla %s'", strings.Join(args[:depth], " ")))
			continue
		}
		// A command may have a default subcommand, so the flags of its subcommands count.
		known := strings.Join(helpTexts(t, args[:depth]...), "\n")
		for _, arg := range args[depth:] {
			flag, _, _ := strings.Cut(arg, "=")
			listed := regexp.MustCompile(`[\s,]` + regexp.QuoteMeta(flag) + `[\s,=]`)
			if regexp.MustCompile(`^--?[a-zA-Z]`).MatchString(flag) && !listed.MatchString(known) {
				problems = append(problems, fmt.Sprintf("'ottla %s' has no flag %s", strings.Join(args[:depth], " "), flag))
			}
		}
	}
	return problems
}

func TestCommandsAndFlagsExist(t *testing.T) {
	require.Empty(t, checkCommands(t, "echo a | ottla produce orders\nottla topics create orders --partitions=3 # --other"))
	for _, script := range []string{"ottla nothing", "ottla topics nothing", "ottla consume orders \\\n --nothing"} {
		require.NotEmpty(t, checkCommands(t, script), "the check misses %q", script)
	}
	for _, p := range append(manual(t), readPage(t, "README.md")) {
		for _, b := range p.blocks {
			if b.language == "sh" || b.language == "" {
				assert.Empty(t, checkCommands(t, b.code), "%s:%d", p.name, b.line)
			}
		}
	}
}
