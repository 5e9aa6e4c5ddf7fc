package tools

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// flaky has a test that fails only at its first run.
const flaky = `package m
import ("os"; "testing")
func TestFirstTimeUnlucky(t *testing.T) {
	if os.Mkdir("ran", 0o700) == nil {
		t.Fatal("bad luck")
	}
}
`

// stranger has a test that passes only on a machine with nothing but Go. It leaves a file in the module cache.
const stranger = `package m
import ("os"; "os/exec"; "testing")
func TestStranger(t *testing.T) {
	cache := os.Getenv("GOMODCACHE")
	if entries, _ := os.ReadDir(cache); len(entries) > 0 {
		t.Error("the module cache has", entries)
	}
	if path, err := exec.LookPath("bash"); err == nil {
		t.Error("found", path)
	}
	os.MkdirAll(cache, 0o700)
	if err := os.WriteFile(cache+"/left", nil, 0o600); err != nil {
		t.Error(err)
	}
}
`

const (
	readme  = "$ go run ./examples/eos\n$ go test ./...\n"
	example = "package main\nimport \"os\"\nfunc main() { os.Stdout.WriteString(\"duplicates 0 · lost 0\\n\") }\n"
)

// project returns a directory with .ci/run, a README, the example and these files.
func project(t *testing.T, files map[string]string) string {
	t.Helper()
	script, err := os.ReadFile("../run")
	if err != nil {
		t.Fatal(err)
	}
	root := t.TempDir()
	base := map[string]string{
		".ci/run":                   string(script),
		".ci/install":               "echo OTTLA_NOTHING=needed",
		"README.md":                 readme,
		"go.mod":                    "module m\n\ngo 1.26.0\n",
		"examples/eos/main.go":      example,
		"fakebroker/interop/go.mod": "module m\n\ngo 1.26.0\n",
	}
	for _, some := range []map[string]string{base, files} {
		for name, text := range some {
			name = filepath.Join(root, name)
			if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
	}
	return root
}

// run returns the output of .ci/run, and whether it was green.
func run(root string, stages ...string) (string, bool) {
	cmd := exec.Command("bash", append([]string{filepath.Join(root, ".ci/run")}, stages...)...)
	cmd.Env = append(os.Environ(), "CI=true", "OTTLA_CACHE="+filepath.Join(root, ".cache"))
	out, err := cmd.CombinedOutput()
	return string(out), err == nil
}

func TestFreshAlwaysStartsWithAnEmptyModuleCache(t *testing.T) {
	root := project(t, map[string]string{"m_test.go": stranger})
	times := regexp.MustCompile(`stage +wall s +CPU s\nfresh +\d+ +\d+\n`)
	for range 2 {
		if out, green := run(root, "fresh"); !green || strings.Contains(out, "(cached)") || !times.MatchString(out) {
			t.Fatalf("not green, not run, or no times:\n%s", out)
		}
	}
}

func TestFailuresEndTheRun(t *testing.T) {
	for _, c := range []struct{ name, stage, file, text, want string }{
		{"a flaky test", "fresh", "m_test.go", flaky, "bad luck"},
		{"a flaky interop test", "interop", "fakebroker/interop/m_test.go", flaky, "bad luck"},
		{"another command", "fresh", "README.md", "$ go run ./examples/eos\n$ make\n", "lacks the command: go test"},
		{"a loss", "fresh", "examples/eos/main.go", strings.Replace(example, "lost 0", "lost 1", 1), "fresh failed"},
		{"a signal", "installing", ".ci/installing", "kill $PPID", "stage installing failed"},
		{"an unknown stage", "frsh", "empty", "", "no stage frsh; there are: alerts applications"},
	} {
		t.Run(c.name, func(t *testing.T) {
			out, green := run(project(t, map[string]string{c.file: c.text}), c.stage)
			if green || strings.Contains(out, "all stages green") || !strings.Contains(out, c.want) {
				t.Errorf("green, or without %q:\n%s", c.want, out)
			}
		})
	}
}

// The stages are replaced by stubs, because the real ones need the whole repository.
func TestTheDefaultRunEndsWithItsBackground(t *testing.T) {
	script, err := os.ReadFile("../run")
	if err != nil {
		t.Fatal(err)
	}
	const last = "\n# measure sets cpu"
	const stubs = `
for name in $(compgen -A function stage_); do eval "$name() { echo ran $name; [ $name != stage_$FAILING ]; }"; done`
	root := project(t, map[string]string{".ci/run": strings.Replace(string(script), last, stubs+last, 1)})

	for failing, want := range map[string]string{
		"":            `(?s)ran stage_interop.*ran stage_installing.*ran stage_race-sample.*green: fresh .* installing race-sample`,
		"installing":  `(?s)stage installing failed.*stage background failed`,
		"race-sample": `(?s)stage race-sample failed.*stage background failed`,
		"vet":         `stage vet failed`,
	} {
		t.Setenv("FAILING", failing)
		if out, green := run(root); green != (failing == "") || !regexp.MustCompile(want).MatchString(out) {
			t.Errorf("failing %q: green is %v, or the output lacks %s:\n%s", failing, green, want, out)
		}
	}
}
