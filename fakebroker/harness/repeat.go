package harness

import (
	"cmp"
	"fmt"
	"os"
	"regexp"
	"runtime/debug"
	"strings"
	"testing"
)

// repeat returns the line with the command that runs a subtest again, from any directory.
func repeat(t *testing.T) string {
	if hasOverlay() {
		return "repeat it: " + withOverlay(t.Name())
	}
	return fmt.Sprintf("repeat it: go test -C %s%s -run %s -v", quote(startDir), buildFlags(), quote(pattern(t.Name())))
}

func hasOverlay() bool { return os.Getenv("OTTLA_OVERLAY") != "" }

// withOverlay returns the command that runs a test once with 'ottla test'.
func withOverlay(test string) string {
	flags := buildFlags()
	if flags != "" {
		flags = " --" + flags
	}
	return fmt.Sprintf("(cd %s && ottla test --seed %s --timeout 10m --run %s -v%s)",
		quote(startDir), quote(cmp.Or(os.Getenv("OTTLA_SEED"), "1")), quote(pattern(test)), flags)
}

// buildFlags returns the flags of this binary that a failure may need, each after a space.
func buildFlags() (flags string) {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return ""
	}
	for _, s := range info.Settings {
		switch s.Key {
		case "-race":
			flags += " -race"
		case "-tags":
			flags += " -tags " + quote(s.Value)
		}
	}
	return flags
}

// pattern returns the value of -run for the test with this name.
func pattern(name string) string {
	return "^" + strings.ReplaceAll(regexp.QuoteMeta(name), "/", "$/^") + "$"
}

// quote returns a text as one word of a shell.
func quote(text string) string {
	if regexp.MustCompile(`^[\w/.,:-]+$`).MatchString(text) {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}
