//go:build unix

package manual

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// step is a command of the tutorial, with the output that the page shows.
type step struct {
	command string
	output  []string
}

func stepsOf(b block) (steps []step) {
	for _, line := range linesOf(b.code) {
		if command, ok := strings.CutPrefix(line, "$ "); ok {
			steps = append(steps, step{command: command})
		} else {
			last := &steps[len(steps)-1]
			last.output = append(last.output, line)
		}
	}
	return steps
}

// linesOf splits a text into lines, and makes each run of blanks one space.
func linesOf(text string) (lines []string) {
	for line := range strings.Lines(text) {
		lines = append(lines, strings.Join(strings.Fields(line), " "))
	}
	return lines
}

// compare returns an error unless the page shows all of stdout, in order. Each other line of the page must be in
// stderr, which may have more: a busy machine causes warnings.
func compare(shown, stdout, stderr []string) error {
	for _, line := range shown {
		pattern := strings.ReplaceAll(regexp.QuoteMeta(line), `\.\.\.`, ".*")
		fits := regexp.MustCompile("^" + pattern + "$").MatchString
		switch {
		case len(stdout) > 0 && fits(stdout[0]):
			stdout = stdout[1:]
		case !slices.ContainsFunc(stderr, fits):
			return fmt.Errorf("the command does not print %q", line)
		}
	}
	if len(stdout) > 0 {
		return fmt.Errorf("the page does not show %q", stdout[0])
	}
	return nil
}

func TestWrongOutputIsFound(t *testing.T) {
	stdout, stderr := []string{"a", "b"}, []string{"12:00 WARN c", "d"}
	require.NoError(t, compare([]string{"a", "... WARN c", "b"}, stdout, stderr))
	for _, shown := range [][]string{{"a"}, {"b", "a"}, {"a", "b", "e"}, {"a", "b", "WARN c"}} {
		require.Error(t, compare(shown, stdout, stderr), "%q", shown)
	}
}

// ports has the port on this machine for each port of the page.
type ports map[string]string

var port = regexp.MustCompile(`(?:localhost|127\.0\.0\.1):(\d+)`)

// here returns a text of the page with the ports of this machine.
func (p ports) here(t *testing.T, text string) string {
	return port.ReplaceAllStringFunc(text, func(address string) string {
		host, number, _ := strings.Cut(address, ":")
		require.Contains(t, p, number, "ottla dev has not printed this port")
		return host + ":" + p[number]
	})
}

// startCluster runs the tutorial's 'ottla dev' on free ports, and compares what it prints.
func startCluster(t *testing.T, s step) ports {
	line := regexp.MustCompile(`--control \d+`).ReplaceAllString(s.command, "--control 0") + " --port 0"
	dev := command(t, strings.Fields(line)[1:]...)
	dev.Env, dev.Stderr = []string{}, t.Output()
	out, err := dev.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, dev.Start())
	t.Cleanup(func() {
		_ = dev.Process.Kill()
		_ = dev.Wait()
	})

	found, lines := ports{}, bufio.NewScanner(out)
	for _, shown := range s.output {
		require.True(t, lines.Scan(), "ottla dev has ended before it printed %q", shown)
		if m, actual := port.FindStringSubmatch(shown), port.FindStringSubmatch(lines.Text()); m != nil && actual != nil {
			found[m[1]] = actual[1]
		}
		require.NoError(t, compare([]string{found.here(t, shown)}, linesOf(lines.Text()), nil))
	}
	return found
}

// newModule returns a directory with the module shop. It has the requirements of this module, so that it compiles
// nothing again. The part installing of .ci/run tests 'go get'.
func newModule(t *testing.T) string {
	top, err := filepath.Abs(root)
	require.NoError(t, err)
	mod := strings.NewReplacer("module "+modulePath+"/fakebroker/interop", "module shop", "=> ../..", "=> "+top).
		Replace(readFile(t, "fakebroker/interop/go.mod"))

	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "go.mod"), []byte(mod), 0o644))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "go.sum"), []byte(readFile(t, "fakebroker/interop/go.sum")), 0o644))
	return dir
}

func runStep(t *testing.T, dir string, p ports, s step) {
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute) // 'go test' may have to compile the broker
	defer cancel()
	shell := exec.CommandContext(ctx, "bash", "-c", p.here(t, s.command))
	shell.Dir, shell.WaitDelay = dir, time.Second
	shell.Env = append(os.Environ(), "PATH="+bin+":"+os.Getenv("PATH"), "OTTLA_CONFIG_DIR="+dir, "NO_PROXY=*",
		"OTTLA_BOOTSTRAP="+p.here(t, "localhost:9092"), "GOFLAGS="+os.Getenv("GOFLAGS")+" -vet=off")
	var stdout, stderr strings.Builder
	shell.Stdout, shell.Stderr = &stdout, &stderr

	err := shell.Run()
	if err == nil {
		shown := linesOf(p.here(t, strings.Join(s.output, "\n")))
		err = compare(shown, linesOf(stdout.String()), linesOf(stderr.String()))
	}
	require.NoError(t, err, "$ %s\n%s%s", s.command, &stdout, &stderr)
}

func TestTutorial(t *testing.T) {
	t.Parallel()
	page, dir := readPage(t, tutorialPage), newModule(t)
	var p ports
	for _, b := range page.blocks {
		switch {
		case b.file != "":
			require.NoError(t, os.WriteFile(filepath.Join(dir, b.file), []byte(p.here(t, b.code)), 0o644))
		case b.language == "console" && p == nil:
			p = startCluster(t, stepsOf(b)[0])
		case b.language == "console":
			for _, s := range stepsOf(b) {
				runStep(t, dir, p, s)
			}
			if strings.Contains(b.code, "dead-letter topic") {
				requireDeadLetterInConsole(t, page, p)
			}
		}
	}
}

func requireDeadLetterInConsole(t *testing.T, page page, p ports) {
	url := matches(t, `<(http://\S+)>`, page.prose)[0]
	response, err := http.Get(p.here(t, url))
	require.NoError(t, err)
	defer response.Body.Close()
	html, err := io.ReadAll(response.Body)
	require.NoError(t, err)
	require.Contains(t, string(html), "lamp")
}
