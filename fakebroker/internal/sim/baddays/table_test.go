//go:build explore

package baddays

import (
	"flag"
	"runtime"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker/internal/days"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// In virtual time, goroutines mostly take turns. A second processor then only adds the cost of waking threads.
func TestMain(m *testing.M) {
	flag.Parse()
	runtime.GOMAXPROCS(1) // the flag -cpu overrides it
	m.Run()
}

// quickCells are the quick sample.
var quickCells = []string{
	"send_each/missing_topic", "run/good_day_and_deploy", "typed/registry_down", "job/quiet_week",
	"run_share/service_killed", "pipe/full_disk",
}

// someCells has each recipe but the journal.
var someCells = append([]string{
	"send/too_few_replicas", "submit/blackout_and_deploy", "send/expired_login", "run/database_down",
	"run_classic/no_coordinator_at_start", "retries/bad_deploy", "sink/database_slow", "loop_classic/no_leader",
	"pool/hung_call", "pool_share/poison_record", "table/lost_right", "stream/good_day",
	"rows/service_killed", "files/database_down_and_deploy", "run/new_ca", "submit/restored_cluster",
	"in_memory/database_down", "mux/poison_record", "set_aside/hot_key", "run/limited_api_and_deploy",
	"transform/hung_call", "transform/full_disk_and_deploy", "transform_retries/database_slow_and_deploy",
	"run/bad_thousandth_and_deploy", "run/hung_thousandth",
}, quickCells...)

func TestSample(t *testing.T) {
	cells := wiretest.Effort(t, quickCells, someCells)
	var samples atomic.Int64
	Table{
		Only:  func(program, day string) bool { return slices.Contains(cells, program+"/"+day) },
		Watch: func(*Cell, int, *client.Client) { samples.Add(1) },
		After: func(t *testing.T, c *Cell) {
			spared := max(days.Length-(c.Run.Ended-c.Run.Began), 0) // some troubles are shorter
			assert.Greater(t, len(c.Run.Records), 800-int(spared.Seconds()))
			assert.True(t, samples.Swap(0) > 0 || c.program.every > 0, "only a job may end before each sample")
		},
	}.Run(t)
}

// The questions of the cell see to it that the other keys go on, and that no probe fails.
func TestAKeyThatIsSetAsideIsOnlyAWarning(t *testing.T) {
	causes, mostAside := map[string]bool{}, int64(0)
	Table{
		Only: func(program, day string) bool { return program == "set_aside" && day == "poison_record_and_deploy" },
		Watch: func(c *Cell, _ int, cl *client.Client) {
			m := cl.Metrics()
			c.locked(func() {
				for _, w := range m.Waits {
					if time.Since(w.Since) > 30*time.Second { // as in the alerts
						causes[w.Cause] = true
					}
				}
				for _, l := range m.Lag {
					mostAside = max(mostAside, l.SetAside)
				}
			})
		},
	}.Run(t)
	assert.Equal(t, map[string]bool{"key": true}, causes)
	assert.Positive(t, mostAside)
}

func TestNamesAreSpelledRight(t *testing.T) {
	cells := new(Table).cells()
	for _, name := range someCells {
		assert.True(t, slices.ContainsFunc(cells, func(c *Cell) bool { return c.Program+"/"+c.Day == name }), name)
	}
	for _, e := range exemptions {
		assert.True(t, slices.ContainsFunc(cells, func(c *Cell) bool {
			return matches(e.programs, c.Program) && matches(e.days, c.Day)
		}), e.reason)
	}
}
