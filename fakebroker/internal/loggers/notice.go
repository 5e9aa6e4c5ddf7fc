package loggers

import (
	"io"
	"log/slog"
	"sync"
	"time"
)

// Notice is the level of events that an operator wants to find in the log, and that are no fault: a new controller, a node that is
// back. It is the default of 'ottla serve'.
const Notice = slog.LevelInfo + 2

// Text returns a logger that writes lines of text from a level on, and knows the name of Notice.
func Text(w io.Writer, level slog.Level) *slog.Logger {
	return slog.New(slog.NewTextHandler(w, &slog.HandlerOptions{Level: level, ReplaceAttr: func(_ []string, a slog.Attr) slog.Attr {
		if a.Key == slog.LevelKey && a.Value.Any() == Notice {
			a.Value = slog.StringValue("NOTICE")
		}
		return a
	}}))
}

// Seldom thins out lines about a condition that lasts. The zero value is ready, and safe for concurrent use.
type Seldom struct {
	mu   sync.Mutex
	last map[string]time.Time
}

// Due reports whether a line is to be logged: the same one was not, within half a minute.
func (s *Seldom) Due(line string, now time.Time) bool {
	const pause, most = 30 * time.Second, 64
	s.mu.Lock()
	defer s.mu.Unlock()
	if at, ok := s.last[line]; ok && now.Sub(at) < pause {
		return false
	}
	if s.last == nil || len(s.last) >= most {
		s.last = map[string]time.Time{}
	}
	s.last[line] = now
	return true
}
