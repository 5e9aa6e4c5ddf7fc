package console

import (
	"fmt"
	"html/template"
	"math"
	"slices"
	"strings"
	"time"
)

// formats are the functions that templates can call.
var formats = template.FuncMap{
	"number": number, "count": count, "rate": rate, "seconds": seconds, "behind": lagTime, "size": size, "late": late, "clock": clock, "joined": joined,
	"capital": capital, "lower": strings.ToLower, "link": link, "recordLink": recordLink, "line": line, "lines": lines,
	"below": below, "bytes": byteSize,
	"plain":  func(constant string) string { return strings.ToLower(strings.ReplaceAll(constant, "_", " ")) },
	"has":    slices.Contains[[]int32],
	"sorted": func(ids []int32) []int32 { return slices.Sorted(slices.Values(ids)) },
	"minus":  func(a, b int64) int64 { return a - b },
}

// unknown is shown in place of a negative number, which means that the value is not known.
const unknown = "–"

// number formats an integer with commas between thousands.
func number(n any) string {
	s := fmt.Sprint(n)
	if s[0] == '-' {
		return unknown
	}
	for i := len(s) - 3; i > 0; i -= 3 {
		s = s[:i] + "," + s[i:]
	}
	return s
}

func count(n any, noun string) string {
	if number(n) != "1" {
		noun += "s"
	}
	return number(n) + " " + noun
}

// rounded formats a number with one decimal place below 10, and with none above.
func rounded(n float64) string {
	if n < 10 {
		return strings.TrimSuffix(fmt.Sprintf("%.1f", n), ".0")
	}
	return number(int64(n + .5))
}

func rate(n float64) string {
	if n < .05 {
		return "idle"
	}
	return rounded(n) + "/s"
}

func seconds(s float64) string {
	switch {
	case s < 0:
		return unknown
	case s > 0 && s < 1:
		return rounded(s*1000) + " ms"
	case s < 120:
		return rounded(s) + " s"
	case s < 3600:
		return rounded(s/60) + " min"
	case s < 48*3600:
		return rounded(s/3600) + " h"
	}
	return rounded(s/(24*3600)) + " days"
}

// lagTime formats a lag in seconds. It shows no fractions, because the cluster is polled once a second.
func lagTime(s float64) string {
	if s > 0 && s < 1 {
		return "<1 s"
	}
	return seconds(math.Round(s))
}

// late reports whether a lag is highlighted. The threshold is twice the default auto-commit interval.
func late(seconds float64) bool { return seconds > 10 }

func size(n int) string { return byteSize(int64(n)) }

func byteSize(n int64) string {
	if n < 0 {
		return unknown
	}
	for i, unit := range slices.Backward([]string{"KiB", "MiB", "GiB", "TiB"}) {
		if one := int64(1) << (10 * (i + 1)); n >= one {
			return rounded(float64(n)/float64(one)) + " " + unit
		}
	}
	return count(n, "byte")
}

// clock formats a time in UTC, in at most 12 characters.
func clock(t time.Time) string {
	t, now := t.UTC(), time.Now().UTC()
	switch {
	case t.IsZero():
		return unknown
	case t.Year() != now.Year():
		return t.Format(time.DateOnly)
	case t.YearDay() != now.YearDay():
		return t.Format("Jan 02 15:04")
	}
	return t.Format("15:04:05.000")
}

func joined(ids []int32) string {
	return strings.ReplaceAll(strings.Trim(fmt.Sprint(ids), "[]"), " ", ", ")
}

func capital(s string) string {
	if s == "" || s[0] < 'a' || s[0] > 'z' {
		return s
	}
	return strings.ToUpper(s[:1]) + s[1:]
}
