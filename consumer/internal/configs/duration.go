package configs

import (
	"cmp"
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// ParseDuration parses PnDTnHnMn.nS like java.time.Duration.parse, for auto.offset.reset=by_duration. It rejects
// negative durations, as Kafka does, and those that overflow a time.Duration (292 years).
func ParseDuration(text string) (time.Duration, error) {
	bad := fmt.Errorf("%q is not an ISO 8601 duration such as P3D or PT1H30M", text)
	upper := strings.ToUpper(text)
	form := regexp.MustCompile(`^P(?:(\d+)D)?(?:T(?:(\d+)H)?(?:(\d+)M)?(?:([\d.]+)S)?)?$`)
	numbers := form.FindStringSubmatch(upper)
	if numbers == nil || upper == "P" || strings.HasSuffix(upper, "T") {
		return 0, bad
	}

	total := 0.0
	for i, seconds := range []float64{86400, 3600, 60, 1} {
		value, err := strconv.ParseFloat(cmp.Or(numbers[i+1], "0"), 64)
		if err != nil {
			return 0, bad
		}
		total += value * seconds
	}
	if total >= math.MaxInt64/float64(time.Second) {
		return 0, fmt.Errorf("%q is longer than 292 years", text)
	}
	return time.Duration(total * float64(time.Second)), nil
}
