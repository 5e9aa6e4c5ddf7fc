package when

import (
	"fmt"
	"math"
	"strings"
	"time"
)

// Duration parses a span of time that is not negative. It takes Go's form with days and weeks added (90m, 1h30m, 7d,
// 1d 12h, 2w), and that of ISO 8601 which Kafka's tools take (P1DT2H). A day has 24 hours. Only 0 needs no unit.
func Duration(text string) (time.Duration, error) {
	s := strings.TrimSpace(text)
	if d, err := time.ParseDuration(s); err == nil && d >= 0 {
		return d, nil
	}
	if isDigits(s) {
		return 0, fmt.Errorf("%s is not a duration: add a unit, one of ms, s, m, h and d", quote(text))
	}
	if iso, ok := strings.CutPrefix(strings.ToLower(s), "p"); ok {
		date, clock, _ := strings.Cut(iso, "t")
		s = date + clock
		// Before the T, M means months, which have no fixed length.
		otherUnits := strings.Trim(date, "0123456789dw") != "" || strings.ContainsAny(clock, "dw")
		unitMissing := strings.TrimRight(date, "0123456789") != date
		if otherUnits || unitMissing {
			s = "" // sumUnits refuses that
		}
	}
	if d, ok := sumUnits(s); ok {
		return d, nil
	}
	return 0, fmt.Errorf("%s is not a duration: expected 90m, 36h, 7d or P1DT2H30M, of at most 292 years", quote(text))
}

// sumUnits adds up pairs of a number and a unit.
func sumUnits(s string) (sum time.Duration, ok bool) {
	for ok = s != ""; s != ""; {
		rest := strings.TrimLeft(s, "0123456789.")
		number := s[:len(s)-len(rest)]
		s = strings.TrimLeft(rest, "abcdefghijklmnopqrstuvwxyzµμ")
		unit, times := rest[:len(rest)-len(s)], time.Duration(1)
		switch unit {
		case "d":
			unit, times = "h", 24
		case "w":
			unit, times = "h", 7*24
		}
		d, err := time.ParseDuration(number + unit)
		if err != nil || unit == "" || d > (math.MaxInt64-sum)/times {
			return 0, false
		}
		sum, s = sum+d*times, strings.TrimLeft(s, " ")
	}
	return sum, ok
}
