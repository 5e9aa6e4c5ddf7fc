package wiretest

import (
	"log/slog"
	"slices"
	"strings"
	"sync"
)

// A Log keeps what a logger or a child process writes, so that a test can read it meanwhile. The zero value is empty.
// Its methods may be called concurrently.
type Log struct {
	mu   sync.Mutex
	text strings.Builder
}

// Logger returns a logger that writes the records of this level and above to l, in slog's text format.
func (l *Log) Logger(level slog.Level) *slog.Logger {
	return slog.New(slog.NewTextHandler(l, &slog.HandlerOptions{Level: level}))
}

// Write appends p. It never fails.
func (l *Log) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

// String returns all that was written.
func (l *Log) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

// Lines returns the lines that contain each of the parts. The lines keep their newlines.
func (l *Log) Lines(parts ...string) []string {
	var found []string
	for line := range strings.Lines(l.String()) {
		missing := func(part string) bool { return !strings.Contains(line, part) }
		if !slices.ContainsFunc(parts, missing) {
			found = append(found, line)
		}
	}
	return found
}

// Reset forgets all that was written.
func (l *Log) Reset() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.text.Reset()
}
