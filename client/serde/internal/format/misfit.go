package format

import (
	"log/slog"
	"slices"
	"strings"
	"sync"
)

// Misfit is the error for a value of a type that the program cannot read, whatever its bytes are.
type Misfit string

func (m Misfit) Error() string { return string(m) }

// Refused returns a Message whose values cannot become a T.
func Refused(name string, why string) Message {
	return Message{Name: name, Make: func([]byte) (any, error) { return nil, Misfit(why) }}
}

// Warnings logs the differences between a Go type and its schemas.
type Warnings struct{ known sync.Map }

// Warn logs the problems that no earlier warning has named.
func (w *Warnings) Warn(problems []string) {
	problems = slices.DeleteFunc(problems, func(problem string) bool {
		_, known := w.known.LoadOrStore(problem, nil)
		return known
	})
	if len(problems) > 0 {
		slog.Warn("kafka: a Go type differs from its schema", "problems", strings.Join(problems, "; "))
	}
}
