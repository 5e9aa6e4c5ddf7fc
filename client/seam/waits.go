package seam

import (
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/internal/hooks"
	"github.com/ottla-kafka/ottla/client/internal/waits"
)

// Work is the entry of one retry loop in the client's table of waits. The loop calls Waiting(err) after an attempt that
// has failed, or with nil when it begins to wait. It calls Moved() after progress, and when it ends.
type Work = waits.Work

// Track returns the entry for the work that what describes. It costs nothing until its first Waiting.
func Track(cl *client.Client, what client.Wait) *Work {
	table, _ := hooks.WaitsOf(cl)
	return table.Track(waits.Wait(what))
}

// WaitsFrom adds the waits that source returns to the table, until stop is called. source is called every second, and
// must not block. It may leave out Since, Cause, Hint and Err. Without Cause and Err, a wait gets the error of the
// connection or request that it depends on.
func WaitsFrom(cl *client.Client, source func() []client.Wait) (stop func()) {
	table, _ := hooks.WaitsOf(cl)
	return table.AddSource(func() []waits.Wait {
		given := source()
		list := make([]waits.Wait, len(given))
		for i, w := range given {
			list[i] = waits.Wait(w)
		}
		return list
	})
}

// Waits returns client.Metrics.Waits.
func Waits(cl *client.Client) (list []client.Wait) {
	table, _ := hooks.WaitsOf(cl)
	for _, w := range table.List(time.Now()) {
		list = append(list, client.Wait(w))
	}
	return list
}

// Explain returns why a call has given up, together with the last error of what it waited for. errors.Is finds both.
func Explain(cl *client.Client, cause error, waitedFor client.Wait) error {
	table, _ := hooks.WaitsOf(cl)
	return table.Explain(cause, waits.Wait(waitedFor))
}

// Warn logs a warning about something that happens, at most once a minute for each message and value of its first
// attribute. records is how many records it is about, or zero. The lines count all of them.
func Warn(cl *client.Client, records int, message string, args ...any) {
	_, log := hooks.WaitsOf(cl)
	log.Warn(time.Now(), records, message, args)
}
