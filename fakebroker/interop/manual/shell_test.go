//go:build unix

package manual

import (
	"bufio"
	"context"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// script returns the commands of a page's "console" blocks, with their continuation lines and here-documents.
func script(p page) string {
	var commands strings.Builder
	for _, b := range p.blocks {
		if b.language != "console" {
			continue
		}
		continued, delimiter := false, ""
		for line := range strings.Lines(b.code) {
			command, prompt := strings.CutPrefix(line, "$ ")
			switch {
			case delimiter != "":
				commands.WriteString(line)
				if strings.TrimSpace(line) == delimiter {
					delimiter = ""
				}
			case prompt || continued:
				commands.WriteString(command)
				continued = strings.HasSuffix(command, "\\\n") || strings.HasSuffix(command, "|\n")
				if m := regexp.MustCompile(`<<'?(\w+)`).FindStringSubmatch(command); m != nil {
					delimiter = m[1]
				}
			}
		}
	}
	return commands.String()
}

// startDev starts 'ottla dev' on free ports, and returns the addresses of a broker and of the registry.
func startDev(t *testing.T) (broker, registry string) {
	dev := command(t, "dev", "--port", "0")
	dev.Env, dev.Stderr = []string{}, t.Output()
	out, err := dev.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, dev.Start())
	t.Cleanup(func() {
		_ = dev.Process.Kill()
		_ = dev.Wait()
	})
	exports := regexp.MustCompile(`(KAFKA_BOOTSTRAP_SERVERS=|SCHEMA_REGISTRY_URL=http://)([\w.]+:\d+)`)
	for lines := bufio.NewScanner(out); broker == "" || registry == ""; {
		require.True(t, lines.Scan(), "ottla dev ended before it printed its addresses")
		for _, m := range exports.FindAllStringSubmatch(lines.Text(), -1) {
			if strings.HasPrefix(m[1], "KAFKA") {
				broker = m[2]
			} else {
				registry = m[2]
			}
		}
	}
	return broker, registry
}

func TestConsoleBlocksRun(t *testing.T) {
	ran := 0
	for _, p := range manual(t) {
		commands := script(p)
		if commands == "" || p.name == tutorialPage {
			continue
		}
		ran++
		t.Run(p.name, func(t *testing.T) {
			t.Parallel()
			broker, registry := startDev(t)
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
			defer cancel()
			commands = strings.NewReplacer("localhost:9092", broker, "127.0.0.1:9092", broker,
				"localhost:8081", registry, "127.0.0.1:8081", registry).Replace(commands)
			shell := exec.CommandContext(ctx, "bash", "-ex", "-o", "pipefail", "-c", commands)
			shell.Dir, shell.WaitDelay = t.TempDir(), time.Second
			shell.Env = []string{"PATH=" + bin + ":" + os.Getenv("PATH"), "HOME=" + shell.Dir,
				"OTTLA_BOOTSTRAP=" + broker, "SCHEMA_REGISTRY_URL=http://" + registry}
			out, err := shell.CombinedOutput()
			require.NoError(t, err, "%s", out)
			t.Logf("%s", out)
		})
	}
	require.NotZero(t, ran)
}
