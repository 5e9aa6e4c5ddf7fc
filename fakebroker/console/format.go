package console

import (
	"fmt"
	"html/template"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/ottla-kafka/ottla/fakebroker/console/internal/watch"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/records"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/shown"
)

// formats are the functions that templates can call.
var formats = template.FuncMap{
	"number": number, "count": count, "rate": rate, "seconds": seconds, "behind": lagTime, "size": size, "late": late, "clock": clock, "joined": joined,
	"capital": capital, "lower": strings.ToLower, "link": link, "recordLink": recordLink, "line": line, "lines": lines,
	"split": strings.SplitAfter, "below": below, "hiddenIn": hiddenIn, "bytes": byteSize,
	"causeWords": causeWords, "causeColour": causeColour, "groupColour": groupColour, "keyWidth": keyWidth, "tooltip": tooltip,
	"selected":    func(a, b any) template.HTMLAttr { return attributeIf(a == b, " selected") },
	"current":     func(is bool) template.HTMLAttr { return attributeIf(is, ` aria-current="page"`) },
	"switchTitle": func(label string) string { return switchTitles[label] },
	"isMaximum":   func(value string) bool { return value == strconv.FormatInt(math.MaxInt64, 10) },
	"anyLost": func(all []*watch.Group) bool {
		return slices.ContainsFunc(all, func(g *watch.Group) bool { return g.Lost > 0 })
	},
	"plain":  func(constant string) string { return strings.ToLower(strings.ReplaceAll(constant, "_", " ")) },
	"has":    slices.Contains[[]int32],
	"sorted": func(ids []int32) []int32 { return slices.Sorted(slices.Values(ids)) },
	"minus":  func(a, b int64) int64 { return a - b },
}

// These have the names that the templates use.
var (
	number   = shown.Number
	count    = shown.Count
	seconds  = shown.Seconds
	byteSize = shown.Bytes
)

func attributeIf(wanted bool, attribute template.HTMLAttr) template.HTMLAttr {
	if !wanted {
		return ""
	}
	return attribute
}

func rate(n float64) string {
	if n < .05 {
		return "idle"
	}
	return shown.Rounded(n) + "/s"
}

// lagTime formats a lag in seconds. It shows no fractions, because the cluster is polled once a second.
func lagTime(s float64) string {
	if s > 0 && s < 1 {
		return "<1 s"
	}
	return seconds(math.Round(s))
}

// late reports whether a lag is more than most healthy groups have: twice the default auto-commit interval.
func late(seconds float64) bool { return seconds > 10 }

// keyWidth returns the CSS class with which a key widens its column.
func keyWidth(key records.Data) string {
	switch n := utf8.RuneCountInString(key.Text); {
	case n > 22:
		return "long-key"
	case n > 10:
		return "medium-key"
	}
	return ""
}

// tooltip returns the start of a key that its column may cut.
func tooltip(key records.Data) string {
	const most = 300
	if keyWidth(key) == "" {
		return ""
	}
	if utf8.RuneCountInString(key.Text) > most {
		return fmt.Sprintf("%.*s…", most, key.Text)
	}
	return key.Text
}

func size(n int) string { return byteSize(int64(n)) }

// clock formats a time in UTC, in at most 12 characters.
func clock(t time.Time) string {
	t, now := t.UTC(), time.Now().UTC()
	switch {
	case t.IsZero():
		return shown.Unknown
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
