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

func read(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// project returns a directory with .ci/run, a README, the example and these files.
func project(t *testing.T, files map[string]string) string {
	t.Helper()
	root := t.TempDir()
	if err := os.CopyFS(filepath.Join(root, ".ci/stages"), os.DirFS("../stages")); err != nil {
		t.Fatal(err)
	}
	base := map[string]string{
		".ci/run":                   read(t, "../run"),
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
	times := regexp.MustCompile(`part +wall s +CPU s\ntest/fresh +\d+ +\d+\n`)
	for range 2 {
		if out, green := run(root, "fresh"); !green || strings.Contains(out, "(cached)") || !times.MatchString(out) {
			t.Fatalf("not green, not run, or no times:\n%s", out)
		}
	}
}

func TestFailuresEndTheRun(t *testing.T) {
	for _, c := range []struct{ name, stage, file, text, want string }{
		{"a flaky test", "fresh", "m_test.go", flaky, "bad luck"},
		{"a flaky interop test", "interop/interop", "fakebroker/interop/m_test.go", flaky, "bad luck"},
		{"another command", "fresh", "README.md", "$ go run ./examples/eos\n$ make\n", "lacks the command: go test"},
		{"a loss", "fresh", "examples/eos/main.go", strings.Replace(example, "lost 0", "lost 1", 1), "failed: test/fresh"},
		{"a signal", "installing", ".ci/installing", "kill $PPID", "failed: check/installing"},
		{"an unknown stage", "frsh", "empty", "", "no stage or part frsh. The stages and their parts are:\n  check "},
		{"a part of another stage", "deep/vet", "empty", "", "no stage or part deep/vet"},
	} {
		t.Run(c.name, func(t *testing.T) {
			out, green := run(project(t, map[string]string{c.file: c.text}), c.stage)
			if green || strings.Contains(out, "all green") || !strings.Contains(out, c.want) {
				t.Errorf("green, or without %q:\n%s", c.want, out)
			}
		})
	}
}
