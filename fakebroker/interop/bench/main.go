package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/interop/bench/internal/clients"
	"github.com/ottla-kafka/ottla/fakebroker/interop/bench/internal/report"
	"github.com/ottla-kafka/ottla/fakebroker/interop/bench/internal/work"
)

func main() {
	work.Main(clients.Run)
	signal.Ignore(syscall.SIGPIPE) // a closed pipe must not skip the cleanup
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	err := run(ctx, os.Args[1:], os.Stdout, os.Stderr)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

// run executes a command line. The tables go to out, and the progress goes to log.
func run(ctx context.Context, args []string, out, log io.Writer) error {
	o, err := parse(args)
	if err != nil {
		return err
	}
	if o.list {
		for _, r := range o.rows {
			fmt.Fprintf(out, "%-26s %s\n", r.Name, r.Title)
		}
		return nil
	}
	if o.out == "" {
		root, err := repository()
		if err != nil {
			return err
		}
		name := time.Now().Format("20060102-150405.jsonl")
		o.out = filepath.Join(root, "fakebroker", "interop", "bench", "results", name)
	}
	results, err := report.Read(o.out)
	if err != nil && (o.rounds == 0 || !errors.Is(err, fs.ErrNotExist)) {
		return err
	}
	err = nil
	if o.rounds > 0 {
		s := &session{options: o, log: log, results: results}
		err = s.run(ctx)
		results = s.results
	}
	if len(results) == 0 {
		return err
	}
	return errors.Join(err, publish(o, results, out, log))
}

// publish prints the tables, and writes the chart beside the file of results.
func publish(o *options, results []report.Result, out, log io.Writer) error {
	var rows []report.Row
	for _, r := range o.rows {
		rows = append(rows, r.Row)
	}
	fmt.Fprint(out, "\n", report.Tables(rows, results))
	chart := strings.TrimSuffix(o.out, ".jsonl") + ".svg"
	if err := os.WriteFile(chart, []byte(report.Chart(rows, results)), 0o644); err != nil {
		return err
	}
	fmt.Fprintf(log, "results: %s\nchart:   %s\n", o.out, chart)
	return nil
}
