package testing

import (
	"fmt"
	"os"
	"runtime"
	"strings"
	"time"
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
	wait, _ := time.ParseDuration(os.Getenv("OTTLA_MUTEX_WAIT"))
	if wait > 0 && replayVersion == "" {
		replayBePatient(int64(wait))
	}
}

//go:linkname replayBePatient runtime.replayBePatient
func replayBePatient(ns int64)

// replayRelease returns a version without its experiments.
func replayRelease(version string) string {
	release, _, _ := strings.Cut(version, "X:")
	return strings.TrimRight(release, " -")
}
