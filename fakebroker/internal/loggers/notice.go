package loggers

import (
	"io"
	"log/slog"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/wait"
)

// Notice is the level of normal events that an operator looks for, such as a new controller or a returning node. It is
// the default level of 'ottla serve'.
const Notice = slog.LevelInfo + 2

// Text returns a text logger for the given level and above. It prints Notice as NOTICE.
func Text(w io.Writer, level slog.Level) *slog.Logger {
	return slog.New(slog.NewTextHandler(w, &slog.HandlerOptions{Level: level, ReplaceAttr: func(_ []string, a slog.Attr) slog.Attr {
		if a.Key == slog.LevelKey && a.Value.Any() == Notice {
			a.Value = slog.StringValue("NOTICE")
		}
		return a
	}}))
}

// Seldom limits the rate of repeated log lines. The zero value is ready and safe for concurrent use.
type Seldom struct {
	mu    sync.Mutex
	lines map[string]wait.Every
}

// Due reports whether line should be logged now. It returns true at most once in 30 seconds for the same line.
func (s *Seldom) Due(line string, now time.Time) bool {
	const pause, most = 30 * time.Second, 64
	s.mu.Lock()
	defer s.mu.Unlock()
	every := s.lines[line]
	if !every.Due(now, pause) {
		return false
	}
	if s.lines == nil || len(s.lines) >= most {
		s.lines = map[string]wait.Every{}
	}
	s.lines[line] = every
	return true
}
