package work

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"runtime"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/interop/bench/internal/proc"
)

// jobVariable holds the job of a child process, as JSON.
const jobVariable = "OTTLA_BENCH_JOB"

// timeout ends a measurement that hangs.
const timeout = 5 * time.Minute

// InChild runs a job in a new process of a program that calls Main.
func InChild(ctx context.Context, program string, j Job) (f Figures, err error) {
	text, err := json.Marshal(j)
	if err != nil {
		return f, err
	}
	limited, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	cmd := proc.Command(limited, program)
	cmd.Env = append(cmd.Env, jobVariable+"="+string(text))
	out, err := proc.Output(cmd)
	if err != nil && ctx.Err() == nil && limited.Err() != nil {
		return f, fmt.Errorf("no result within %v: %w", timeout, err)
	} else if err != nil {
		return f, err
	}
	return f, json.Unmarshal(out, &f)
}

// Main returns at once, unless InChild has started this process. Then it runs the job, prints its figures and exits.
func Main(run func(Job, *Meter) error) {
	text, ok := os.LookupEnv(jobVariable)
	if !ok {
		return
	}
	if err := runJob(text, run); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(0)
}

func runJob(text string, run func(Job, *Meter) error) error {
	var j Job
	d := json.NewDecoder(strings.NewReader(text))
	d.DisallowUnknownFields()
	if err := d.Decode(&j); err != nil {
		return fmt.Errorf("this build is too old for the job: %w", err)
	}
	if j.Profile == "" {
		runtime.MemProfileRate = 0
	}
	m := &Meter{profile: j.Profile}
	if err := run(j, m); err != nil {
		return err
	}
	if m.err != nil {
		return m.err
	}
	return json.NewEncoder(os.Stdout).Encode(m.figures)
}

// Do has a client do a job, and checks the outcome.
func Do(c Client, j Job, m *Meter) error {
	if j.Rate > 0 && j.Kind != Consume {
		return produceLive(c, j, m)
	}
	switch j.Kind {
	case Produce:
		return produce(c, j, m)
	case Send:
		return send(c, j, m)
	case Consume:
		return DoConsume(c.Consume, j, m)
	case Pipeline:
		return pipeline(c, j, m)
	case Latency:
		return latency(c, j, m)
	}
	return fmt.Errorf("this build has no work of the kind %q", j.Kind)
}
