package harness

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
)

// A run gets a process of its own like this: the test binary starts again, and runs only the calling test. When that
// test comes to the same call of this package, the call does the one run and ends the test.

// jobEnv names the directory with the two files of such a process.
const (
	jobEnv      = "OTTLA_HARNESS_JOB"
	jobFile     = "job.json"
	outcomeFile = "outcome.json"
)

// died is the outcome that a process leaves if it ends during its run.
const died = "the process has died"

// call identifies a call of this package in each process.
type call struct {
	Test string
	Nth  int
}

// job is what a process is to do.
type job[T any] struct {
	Call  call
	Input T
}

var (
	startDir, _ = os.Getwd() // tests may change it
	callCounts  sync.Map     // *testing.T → int
)

func nextCall(t *testing.T) call {
	before, _ := callCounts.Load(t)
	nth, _ := before.(int)
	callCounts.Store(t, nth+1)
	t.Cleanup(func() { callCounts.Delete(t) })
	return call{t.Name(), nth}
}

// hasJob reports whether this process was started for one run. All other calls of this package do nothing there.
func hasJob() bool { return os.Getenv(jobEnv) != "" }

// serveJob does the job of this process and ends the test, if the job belongs to this call.
func serveJob[T any](t *testing.T, c call, do func(T) outcome) {
	dir := os.Getenv(jobEnv)
	var j job[json.RawMessage]
	must(t, readJSON(filepath.Join(dir, jobFile), &j))
	if j.Call != c {
		return
	}
	var input T
	must(t, json.Unmarshal(j.Input, &input))

	startSignals()
	file := filepath.Join(dir, outcomeFile)
	must(t, writeJSON(file, outcome{End: crashed, Text: died}))
	must(t, writeJSON(file, do(input)))
	t.SkipNow() // not os.Exit, so that the test cleans up
}

// startSignals has package signal make its channels and goroutines now. If a run were the first to call signal.Notify,
// they would belong to its bubble, and the runtime would end the process.
func startSignals() {
	c := make(chan os.Signal, 1)
	signal.Notify(c, os.Interrupt)
	signal.Stop(c)
}

// inProcess has a new process call serveJob with input. flags are for the test binary.
func inProcess[T any](t *testing.T, c call, input T, flags ...string) outcome {
	announceBubble(t)
	dir, err := os.MkdirTemp("", "ottla-harness-")
	must(t, err)
	defer os.RemoveAll(dir)
	must(t, writeJSON(filepath.Join(dir, jobFile), job[T]{c, input}))
	output, err := os.Create(filepath.Join(dir, "output"))
	must(t, err)
	defer output.Close()
	binary, err := os.Executable()
	must(t, err)

	cmd := exec.CommandContext(t.Context(), binary, append(flags, argsFor(c)...)...)
	cmd.Dir = startDir
	cmd.Stdout = output
	cmd.Stderr = output
	// One thread is cheaper in virtual time, and repeats better. With -race, a process would sleep at its end.
	cmd.Env = append(cmd.Environ(), jobEnv+"="+dir, "GOMAXPROCS=1", mutexWaitEnv+"=0",
		"GORACE=atexit_sleep_ms=0 "+os.Getenv("GORACE"),
		"GODEBUG="+strings.TrimSuffix("tracebacklabels=1,"+os.Getenv("GODEBUG"), ","))
	must(t, cmd.Start())
	exit := cmd.Wait()

	var o outcome
	if readJSON(filepath.Join(dir, outcomeFile), &o) != nil {
		o = outcome{End: unreached, Text: "the test was started again for one run, and did not come to this call: " +
			"it must take the same steps each time"}
	}
	if exit != nil { // also after t.Error, or a data race
		o.End = max(o.End, failed)
		o.Text = strings.TrimSpace(fmt.Sprintf("%s\n%v:\n%s", o.Text, exit, lastWords(output)))
		o.Text += adviceForCrash(o.Text)
	}
	if o.End != passed {
		o.log = logAround(output, o.LogAt)
	}
	return o
}

// announceBubble shows 'ottla test' that its seed matters to this test. It sees only the bubbles of this process.
func announceBubble(t *testing.T) { synctest.Test(t, func(*testing.T) {}) }

// argsFor returns the arguments of this process, changed to run only the test of a call.
func argsFor(c call) []string {
	args := []string{"-test.run=" + pattern(c.Test)}
	flag.Visit(func(f *flag.Flag) {
		name, ofTesting := strings.CutPrefix(f.Name, "test.")
		if !ofTesting || slices.Contains([]string{"short", "timeout", "gocoverdir"}, name) {
			args = append(args, "-"+f.Name+"="+f.Value.String())
		}
	})
	return append(args, flag.Args()...)
}

func readJSON(file string, v any) error {
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	return json.Unmarshal(text, v)
}

func writeJSON(file string, v any) error {
	text, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return os.WriteFile(file, text, 0o600)
}

func must(t *testing.T, err error) {
	if err != nil {
		t.Helper()
		t.Fatalf("harness: cannot give a run its own process: %v", err)
	}
}
