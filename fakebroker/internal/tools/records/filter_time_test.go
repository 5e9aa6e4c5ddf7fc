package records

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
)

func TestAFilterComparesTimesInAllTheirForms(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(time.Date(2026, 12, 30, 22, 22, 0, 0, time.UTC)))
		var all []Record
		for _, age := range []time.Duration{30 * 24 * time.Hour, 3 * time.Hour, time.Minute} {
			at := time.Now().Add(-age).UTC()
			all = append(all, Source{}.Decode(t.Context(), consumer.Record{Value: fmt.Appendf(nil,
				`{"paid":%q,"zoned":"%[1]s[UTC]","ts_ms":%d,"us":"%d","clock":%q,"month":%q,"note":"unknown","to":253402300799000}`, at.Format(time.RFC3339),
				at.UnixMilli(), at.UnixMicro(), at.Format(time.TimeOnly), at.Format("2006-01"))}))
		}
		for text, want := range map[string]int{
			"paid >= -15m": 1, "paid >= 21:22": 1, "paid >= 2026-12-30 21:22": 1, "paid >= 1798665774": 1, "ts_ms >= 2026-12-30": 2,
			"paid >= 2026-12-30 22:22 +0100 unknown": 1, "paid >= 4h ago paid < now": 2, `paid < "2026-12-30 21:22"`: 2,
			"zoned >= -15m": 1, "us >= -1d": 2, "ts_ms > 1798665774000": 1, "clock < 20:00": 1, "month >= 2026-12": 2,
			"month > 2026-11-15": 2, "note >= -15m": 0, "note >= 2026-01-01": 0, "note != 2026-01-01": 3, "paid >= 2026-12-30 unknown": 2,
			"paid >= 2026-12-30 POST": 0, "paid >= @-15m": 1, "paid >= @2026-12-30 21:22": 1, "paid >= 2026": 3, "paid < 2027": 3,
			"paid = 2026-12-30": 2, "ts_ms = 2026-12-30": 2, "paid != 2026-12-30": 1, "paid = 2026-12-29": 0, "paid = 2026-12-30 22:21": 1,
			"to > now": 3,
		} {
			f, err := ParseFilter(text)
			require.NoError(t, err, text)
			matched := 0
			for _, r := range all {
				if f.Matches(&r) {
					matched++
				}
			}
			require.Equal(t, want, matched, text)
		}
	})
	for _, text := range []string{"paid >= 15m", "paid >= -15min", "paid > yesterday", "paid > @today", "paid < 31.01.2026", "paid > 2026-02-30",
		"paid > 2026-01-31 25:00", "paid > 2026-01-31 09:00 CET", "paid > 9:00 pm", "key:1 or key:2", "lyon or total > 1"} {
		_, err := ParseFilter(text)
		require.Error(t, err, text)
	}
}
