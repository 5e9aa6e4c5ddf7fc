package configs

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"
)

// ParseDuration parses PnDTnHnMn.nS like java.time.Duration.parse, for auto.offset.reset=by_duration. It rejects
// negative durations, as Kafka does, and those that overflow a time.Duration (292 years).
func ParseDuration(text string) (time.Duration, error) {
	bad := fmt.Errorf("%q is not an ISO 8601 duration such as P3D or PT1H30M", text)
	rest, ok := strings.CutPrefix(strings.ToUpper(text), "P")
	if !ok || rest == "" {
		return 0, bad
	}
	total := 0.0
	inTime := false
	some := false
	order := "DTHMS"
	for rest != "" {
		if rest[0] == 'T' {
			if inTime || len(rest) == 1 {
				return 0, bad
			}
			inTime = true
			rest = rest[1:]
			order = "HMS"
			continue
		}
		n := strings.IndexAny(rest, "DHMS")
		if n <= 0 {
			return 0, bad
		}
		unit := rest[n]
		at := strings.IndexByte(order, unit)
		value, err := strconv.ParseFloat(rest[:n], 64)
		unitInPlace := at >= 0 && inTime != (unit == 'D')
		badDigits := strings.ContainsAny(rest[:n], "EXP_NI+-") || (unit != 'S' && strings.Contains(rest[:n], "."))
		if err != nil || !unitInPlace || badDigits {
			return 0, bad
		}
		order = order[at+1:]
		total += value * map[byte]float64{'D': 86400, 'H': 3600, 'M': 60, 'S': 1}[unit]
		rest, some = rest[n+1:], true
	}
	if !some {
		return 0, bad
	}
	if total >= math.MaxInt64/float64(time.Second) {
		return 0, fmt.Errorf("%q is longer than 292 years", text)
	}
	return time.Duration(total * float64(time.Second)), nil
}
