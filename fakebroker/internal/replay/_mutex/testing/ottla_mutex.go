package testing

import (
	"fmt"
	"os"
	"runtime"
	"strings"
	_ "unsafe" // for linkname
)

// replayVersion is the Go whose files a saved overlay has. It is empty in the overlay of seeds, which is never stale.
const replayVersion = ""

func init() {
	if replayVersion != "" && replayRelease(replayVersion) != replayRelease(runtime.Version()) {
		fmt.Fprintf(os.Stderr, "ottla: the overlay is for %s, but this is %s: run 'ottla test --write-overlay' again\n",
			replayVersion, runtime.Version())
		os.Exit(2)
	}
	os.Setenv("OTTLA_OVERLAY", "1") // a test that would hang without the overlay can check for it
	plain := os.Getenv("OTTLA_PLAIN_MUTEXES")
	seeded := os.Getenv("OTTLA_SEED") != ""
	replayFirst = seeded && plain == "0"
	replayStart(plain == "1", replayFirst, seeded && plain == "retry")
}

//go:linkname replayStart runtime.replayStart
func replayStart(plain, first, second bool)

// replayFirst says that `ottla test` may run this test again.
var replayFirst bool

// replayFail tells `ottla test` when a test fails. A T without a parent is the root, or a test's own dummy.
func replayFail(c *common) {
	if replayFirst && c.parent != nil {
		print("\x00ottla:failed\x00")
	}
}

// replayRelease returns a version without its experiments.
func replayRelease(version string) string {
	release, _, _ := strings.Cut(version, "X:")
	return strings.TrimRight(release, " -")
}
