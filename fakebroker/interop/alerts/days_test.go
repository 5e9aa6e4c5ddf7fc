//go:build explore

package alerts

import (
	"encoding/json"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker/internal/sim/baddays"
)

var recordTo = flag.String("record-to", "", "the file for the series of TestRecord")

// recordedDay has the series of one program on one day.
type recordedDay struct {
	Name  string
	Input []object
	End   time.Duration
	Error string // of a scrape
}

// recordDays runs the days of a program in a child process, and ignores its exit status. The table also asks its own
// questions, which are for the part days. A scrape changes the order of goroutines, and with it some of the answers.
func recordDays(t *testing.T, program string) (all []recordedDay) {
	file := filepath.Join(t.TempDir(), "days.json")
	child := exec.CommandContext(t.Context(), os.Args[0], "-test.run", "^TestRecord$/^"+program+"$", "-test.cpu", "1",
		"-record-to", file)
	output, _ := child.CombinedOutput()
	text, err := os.ReadFile(file)
	require.NoError(t, err, "%s", output)
	require.NoError(t, json.Unmarshal(text, &all))
	require.NotEmpty(t, all, "%s", output)
	return all
}

// TestRecord is the child of recordDays.
func TestRecord(t *testing.T) {
	if *recordTo == "" {
		t.Skip("only recordDays runs it")
	}
	rules := read(t, rulesFile)
	var running sync.Map // the recording of each day that has not ended
	var all []recordedDay
	baddays.Table{
		Watch: func(c *baddays.Cell, process int, cl *client.Client) {
			r, _ := running.LoadOrStore(c, newRecording(rules))
			r.(*recording).scrape(int(c.Run.Now()/baddays.Interval), process, cl)
		},
		After: func(_ *testing.T, c *baddays.Cell) {
			stored, ok := running.LoadAndDelete(c)
			if !ok {
				stored = newRecording(rules)
			}
			r := stored.(*recording)
			end := time.Duration(r.scrapes-1) * baddays.Interval
			all = append(all, recordedDay{c.Day, r.input(), end, r.failure})
		},
	}.Run(t)

	for c := range running.Range {
		all = append(all, recordedDay{Name: c.(*baddays.Cell).Day, Error: "the day has not come to its end"})
	}
	text, err := json.Marshal(all)
	require.NoError(t, err)
	write(t, *recordTo, string(text))
}
