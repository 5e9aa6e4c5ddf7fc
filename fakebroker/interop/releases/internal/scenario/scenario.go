// Package scenario names a scenario and runs it in a process of its own, so that a panic or a hang is an outcome. That
// process is the test binary of this package, built with the SDK that is to be judged.
package scenario

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/interop/releases/internal/draw"
	"github.com/ottla-kafka/ottla/fakebroker/interop/releases/internal/outcome"
)

// Areas are the kinds of programs. Add a new one at the end, or the seeds of the others change.
var Areas = []string{"streams", "producer", "consumer", "typed"}

// Scenario is a program with its input, its cluster and its faults.
type Scenario struct {
	Area string
	Seed uint64
	Only string // if set, the choices that are not plain, as in "pods=2,slow=1.5s"; "none" has no such choice
	Also string // choices in the same form, which replace those of Seed and Only
}

// Source returns the source of the scenario's choices.
func (s Scenario) Source(rerun int) (draw.Source, error) {
	seed := s.Seed + uint64(slices.Index(Areas, s.Area))<<32 // so that a seed does not have the same faults in each area
	source := draw.Source{Seed: seed, Rerun: rerun, Given: map[string]string{}, Plain: s.Only != ""}
	for choice := range strings.SplitSeq(s.Only+","+s.Also, ",") {
		if choice == "" || choice == "none" {
			continue
		}
		name, value, ok := strings.Cut(choice, "=")
		if !ok {
			return source, fmt.Errorf("the choice %q has no value: write NAME=VALUE, with commas between choices", choice)
		}
		source.Given[name] = value
	}
	return source, nil
}

// With returns the scenario in which only these choices are not plain.
func (s Scenario) With(choices []draw.Choice) Scenario {
	var words []string
	for _, c := range choices {
		words = append(words, c.String())
	}
	if words == nil {
		words = []string{"none"}
	}
	return Scenario{Area: s.Area, Seed: s.Seed, Only: strings.Join(words, ",")}
}

// LogCommand returns the command that shows the scenario's log, from the repository's root.
func (s Scenario) LogCommand() string {
	command := fmt.Sprintf("go run -C fakebroker/interop ./releases -log -area %s -seed %d", s.Area, s.Seed)
	if s.Only != "" {
		command += fmt.Sprintf(" -only '%s'", s.Only)
	}
	return command
}

// request is what the process of a run finds in the environment variable requestVariable.
type request struct {
	Scenario
	Rerun int
	Log   bool
}

const requestVariable = "OTTLA_SCENARIO"

// hangsAfter is in real time. A run takes well under a second, unless the SDK spins or holds a mutex while it waits.
const hangsAfter = time.Minute

// Run has the settings of one run of a scenario.
type Run struct {
	Rerun int            // each number gives the events other moments
	Log   io.Writer      // if set, it gets the program's log
	CPU   *time.Duration // if set, the CPU time of the run is added to it
}

// Run runs the scenario with a test binary of this package. An error means that the binary did not start, or that ctx
// has ended.
func (s Scenario) Run(ctx context.Context, binary string, run Run) (*outcome.Outcome, error) {
	text, err := json.Marshal(request{s, run.Rerun, run.Log != nil})
	if err != nil {
		return nil, err
	}

	limited, cancel := context.WithTimeout(ctx, hangsAfter)
	defer cancel()
	cmd := exec.CommandContext(limited, binary, "-test.run=^TestScenario$")
	// Virtual time needs only one thread, and a short run needs few collections.
	cmd.Env = append(os.Environ(), requestVariable+"="+string(text), "GOMAXPROCS=1", "GOGC=off", "GOMEMLIMIT=400MiB")
	var stdout, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	if run.Log != nil {
		cmd.Stderr = io.MultiWriter(run.Log, &stderr)
	}
	err = cmd.Run()
	if cmd.ProcessState == nil || ctx.Err() != nil {
		return nil, errors.Join(err, ctx.Err())
	}
	if run.CPU != nil {
		*run.CPU += cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
	}

	o := new(outcome.Outcome)
	if err == nil && json.Unmarshal(stdout.Bytes(), o) == nil {
		return o, nil
	}
	o.Set(outcome.Crashed, 1)
	o.Error = causeOfCrash(stderr.String()+stdout.String(), err)
	if limited.Err() != nil {
		o.Error = fmt.Sprint("it did not end within ", hangsAfter, " of real time")
	}
	return o, nil
}

func causeOfCrash(output string, exit error) string {
	for line := range strings.Lines(output) {
		if strings.HasPrefix(line, "panic: ") || strings.HasPrefix(line, "fatal error: ") {
			return strings.TrimSpace(line)
		}
	}
	return fmt.Sprint("it printed no outcome: ", exit)
}
