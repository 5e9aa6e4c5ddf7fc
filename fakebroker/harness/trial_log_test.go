package harness_test

import (
	"context"
	"flag"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"sync/atomic"
)

var showLogs = flag.Bool("log", false, "seeded runs and crash points show their logs")

func (tr *seededRun) logger() *slog.Logger { return slog.New(notebook{last: &tr.logged}) }

// notebook is a log handler that only keeps records. A lock, or formatting, would change the order of goroutines: a seed would take
// another course with -log.
type notebook struct {
	last  *atomic.Pointer[note]
	attrs []slog.Attr
}

type note struct {
	slog.Record
	attrs  []slog.Attr
	before *note
}

func (n notebook) Enabled(context.Context, slog.Level) bool { return true }
func (n notebook) WithGroup(string) slog.Handler            { return n }

func (n notebook) WithAttrs(more []slog.Attr) slog.Handler {
	return notebook{n.last, slices.Concat(n.attrs, more)}
}

func (n notebook) Handle(_ context.Context, r slog.Record) error {
	if *showLogs {
		one := &note{Record: r.Clone(), attrs: n.attrs}
		one.before = n.last.Swap(one)
	}
	return nil
}

func (n *note) print() {
	if n != nil {
		n.before.print()
		fmt.Fprintln(os.Stderr, n.Time.Format("04:05.000"), n.Level, n.Message, n.attrs, slices.Collect(n.Attrs))
	}
}
