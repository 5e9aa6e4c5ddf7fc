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
func Refused[T any](name string, why string) Message[T] {
	return Message[T]{Name: name, Decode: func([]byte) (v T, _ error) { return v, Misfit(why) }}
}

// placeholders are the names that Kafka Connect, Debezium and ksqlDB give to records of any type.
var placeholders = []string{"", "ConnectDefault", "ConnectDefault1", "Envelope", "Key", "Value", "KsqlDataSourceSchema"}

// IsForeign reports whether the name of a record shows that it is not the program's type. A namespace does not show
// that, because it often differs between stages.
func IsForeign(written, own string) bool {
	short := func(name string) string { return name[strings.LastIndexByte(name, '.')+1:] }
	return short(written) != short(own) && !slices.Contains(placeholders, short(written))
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
