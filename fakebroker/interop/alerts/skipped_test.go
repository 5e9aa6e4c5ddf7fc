//go:build explore

package alerts

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestSkippedRecordsFireAnAlert(t *testing.T) {
	skipped := func(values string) []object {
		return []object{inPod("production", "p1", "topic_skipped_records_total", orders, values)}
	}
	fired := alert(skips, "production", ","+orders)

	t.Run("in a running process", func(t *testing.T) { expectFired(t, skipped("0x100 1000x260"), fired) })
	t.Run("before the first scrape", func(t *testing.T) { expectFired(t, skipped("_x100 1000x260"), fired) })
	t.Run("none", func(t *testing.T) { expectFired(t, skipped("0x360")) })
	t.Run("long ago, and a scrape fails", func(t *testing.T) {
		const late = `count_over_time(ALERTS[45m])`
		require.NoError(t, testRules(t, skipped("1000x150 stale _x60 1000x150"), 10*time.Second, time.Hour, late, []object{}))
	})
}
