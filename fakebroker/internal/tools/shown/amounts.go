package shown

import (
	"fmt"
	"slices"
	"strings"
)

// Unknown is shown in place of a negative number, which means that the value is not known.
const Unknown = "–"

// Number formats an integer with commas between thousands.
func Number(n any) string {
	s := fmt.Sprint(n)
	if s[0] == '-' {
		return Unknown
	}
	for i := len(s) - 3; i > 0; i -= 3 {
		s = s[:i] + "," + s[i:]
	}
	return s
}

// Count returns a number with its noun, such as "1 topic" or "1,200 topics".
func Count(n any, noun string) string {
	if Number(n) != "1" {
		noun += "s"
	}
	return Number(n) + " " + noun
}

// Rounded formats a number with one decimal place below 10, and with none above.
func Rounded(n float64) string {
	if n < 10 {
		return strings.TrimSuffix(fmt.Sprintf("%.1f", n), ".0")
	}
	return Number(int64(n + .5))
}

// Seconds formats a span of time in the unit that suits it.
func Seconds(s float64) string {
	switch {
	case s < 0:
		return Unknown
	case s > 0 && s < 1:
		return Rounded(s*1000) + " ms"
	case s < 120:
		return Rounded(s) + " s"
	case s < 3600:
		return Rounded(s/60) + " min"
	case s < 48*3600:
		return Rounded(s/3600) + " h"
	}
	return Rounded(s/(24*3600)) + " days"
}

// Bytes formats a size in the unit that suits it.
func Bytes(n int64) string {
	if n < 0 {
		return Unknown
	}
	for i, unit := range slices.Backward([]string{"KiB", "MiB", "GiB", "TiB"}) {
		if one := int64(1) << (10 * (i + 1)); n >= one {
			return Rounded(float64(n)/float64(one)) + " " + unit
		}
	}
	return Count(n, "byte")
}
