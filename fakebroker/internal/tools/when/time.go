package when

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

// A time without separators is taken only if it falls into these years. Within them seconds, milliseconds,
// microseconds and nanoseconds differ in their number of digits.
const firstYear, lastYear = 1980, 2286

// Time parses a point in time. Without a zone it is in UTC.
//
//	2026-01-31   2026-01-31 09:00   2026-01-31T09:00:00.5   a date, with or without a time of day
//	14:30   14:30:05                                        a time of day, on the date that now has in UTC
//	...Z   ... UTC   ...+02:00   ...+0200   ...+02           a zone after the time of day
//	20260131   202601310900   20260131090000                the same without separators; also 20260131T090000Z
//	1769850000   1769850000.5   1769850000000               seconds, or milli-, micro- or nanoseconds since 1970
//	0                                                       the start of 1970, before every record
//	-1h   -7d   1h ago   now                                a Duration before now
func Time(text string, now time.Time) (time.Time, error) {
	s := strings.TrimSpace(text)
	if IsTimeOfDay(s) {
		s = now.UTC().Format("2006-01-02 ") + s
	}
	if t, ok := parseDate(strings.ToUpper(s)); ok {
		return t, nil
	}
	if whole, fraction, dot := strings.Cut(strings.TrimPrefix(s, "+"), "."); isDigits(whole) && (!dot || isDigits(fraction)) {
		return parseNumericTime(text, whole, fraction, now)
	}
	if strings.EqualFold(s, "now") {
		return now, nil
	}
	span, before := strings.CutPrefix(s, "-")
	if !before {
		span, before = strings.CutSuffix(s, " ago")
	}
	if before && isDigits(span) {
		return time.Time{}, fmt.Errorf("%s is not a time: for a time before now add a unit, as in -15m", quote(text))
	}
	if d, err := Duration(span); before && err == nil {
		return now.Add(-d), nil
	}
	return time.Time{}, fmt.Errorf("%s is not a time: expected 2026-01-31T09:00:00Z, 2026-01-31, 14:30 for today, "+
		"seconds or milliseconds since 1970, or -1h for an hour ago", quote(text))
}

// IsTimeOfDay reports whether a text begins with an hour and a colon.
func IsTimeOfDay(text string) bool {
	hour, _, found := strings.Cut(strings.TrimSpace(text), ":")
	return found && len(hour) <= 2 && isDigits(hour)
}

// parseDate tries the layouts that have separators. time.Parse accepts a fraction after the seconds by itself.
func parseDate(s string) (time.Time, bool) {
	s = strings.TrimSuffix(strings.TrimSuffix(s, " UTC"), " GMT")
	if t, err := time.Parse(time.DateOnly, s); err == nil {
		return t, true
	}
	for _, clock := range []string{"2006-01-02T15:04:05", "2006-01-02T15:04", "2006-01-02 15:04:05", "2006-01-02 15:04",
		"20060102T150405", "20060102T1504"} {
		for _, zone := range []string{"", "Z07:00", "Z0700", "Z07", " Z07:00", " Z0700", " Z07", " -0700 MST"} {
			if t, err := time.Parse(clock+zone, s); err == nil {
				return t, true
			}
		}
	}
	return time.Time{}, false
}

// parseNumericTime finds the meaning of a number that gives a likely year.
func parseNumericTime(text, whole, fraction string, now time.Time) (time.Time, error) {
	n, err := strconv.ParseInt(whole, 10, 64)
	if err == nil && n == 0 && fraction == "" {
		return time.Unix(0, 0), nil
	}
	const compact = "20060102150405"
	var date time.Time
	size := len(whole)
	maybeDate := size >= 8 && size <= len(compact) && size%2 == 0
	if maybeDate && fraction == "" {
		date, _ = time.Parse(compact[:size], whole) // the zero time is not likely
	}
	for _, perSecond := range []int64{1, 1e3, 1e6, 1e9} {
		if err != nil || n/perSecond >= 1e10 {
			continue
		}
		unit := 1e9 / perSecond
		billionths, _ := strconv.ParseInt((fraction + "000000000")[:9], 10, 64)
		t := time.Unix(n/perSecond, n%perSecond*unit+billionths/perSecond)
		if !isLikely(t) {
			continue
		}
		// Some seconds of the years 2032 to 2042 also read as a date with an hour, such as 2026013109.
		if isLikely(date) && now.Sub(t).Abs() > 366*24*time.Hour {
			return time.Time{}, fmt.Errorf("%s is ambiguous: write %s, or %s if it is seconds since 1970",
				quote(text), date.Format(time.RFC3339), t.UTC().Format(time.RFC3339))
		}
		return t, nil
	}
	if isLikely(date) {
		return date, nil
	}
	return time.Time{}, fmt.Errorf("%s gives no year from %d to %d, neither as seconds, milliseconds or microseconds "+
		"since 1970 nor as a date: write a time such as 2026-01-31T09:00:00Z", quote(text), firstYear, lastYear)
}

func isLikely(t time.Time) bool { return t.UTC().Year() >= firstYear && t.UTC().Year() <= lastYear }

func isDigits(s string) bool {
	for i := range len(s) {
		if s[i] < '0' || s[i] > '9' {
			return false
		}
	}
	return s != ""
}

// quote returns text for an error message, escaped and of limited length.
func quote(text string) string {
	if len(text) > 60 {
		return strconv.Quote(strings.ToValidUTF8(text[:60], "")) + "..."
	}
	return strconv.Quote(text)
}
