package records

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/lazy"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/when"
)

var (
	// almostTime matches what people write for a time. If it is none, it would be compared as text.
	almostTime = lazy.Regexp(`(?i)^@?(today|yesterday|tomorrow|now[-+(].*|\d{4}-\d\d?-\d\d?|\d\d?[./-]\d\d?[./-]\d{4}|` +
		`\d\d?/\d\d?/\d\d|\d\d?(:\d\d)?[ap]m|[-+]?[\d.]+(ms|[smhdwy]|(sec|min|minute|hour|day|week|month|year)s?))$`)
	// timeSuffix matches a word that continues a time: a time of day, or a zone.
	timeSuffix = lazy.Regexp(`^(\d\d?:\d\d.*|(?i:\d*[ap]m)|[CEW]ES?T|A?[ECMP][SD]T|[BIJK]ST|MES?Z|[-+]\d\d:?\d\d)$`)
	// date matches a day without a time.
	date = lazy.Regexp(`^@?\d{4}-\d\d-\d\d$`)
	// timeStart matches the start of a date, or of a time of day.
	timeStart = lazy.Regexp(`^(\d{4}-|\d\d:)`)
)

// argumentTime reads the time of a comparison. It may begin with @, as the time of an offset does.
func argumentTime(argument string, now time.Time) (time.Time, error) {
	return when.Time(strings.TrimPrefix(argument, "@"), now)
}

// wholeTime moves words from the rest of a filter to an argument, if together they are a time: 2026-01-31 09:00 UTC.
func wholeTime(argument, rest string, now time.Time) (whole, after string) {
	whole, after = argument, rest
	for range 3 { // a time of day, an offset, and the name of its zone
		var next string
		next, rest, _ = strings.Cut(rest, " ")
		argument, rest = argument+" "+next, strings.TrimSpace(rest)
		if _, err := argumentTime(argument, now); err == nil && next != "" {
			whole, after = argument, rest
		}
	}
	return whole, after
}

// checkTimeEnds returns an error if the word after a time seems to be a part of it that cannot be read.
func checkTimeEnds(argument, next string, now time.Time) error {
	argument = strings.TrimPrefix(argument, "@")
	_, err := when.Time(argument, now)
	isDateOrClock := err == nil && (timeStart().MatchString(argument) || when.IsTimeOfDay(argument))
	if isDateOrClock && timeSuffix().MatchString(next) {
		return fmt.Errorf("the time cannot go on with %q: write it as 2026-01-31 21:00, or with a zone as 21:00+01:00", next)
	}
	return nil
}

// fieldTime reads the value of a field as a time.
func fieldTime(value string, now time.Time) (time.Time, bool) {
	value, _, _ = strings.Cut(value, "[") // Java's ZonedDateTime ends with the name of its zone
	if len(value) > 50 {
		return time.Time{}, false
	}
	t, err := when.Time(value, now)
	if ms, notANumber := strconv.ParseInt(value, 10, 64); err != nil && notANumber == nil {
		t = time.UnixMilli(ms)
		return t, t.UTC().Year() == 9999 // "for ever" in a database
	}
	return t, err == nil
}

// beginAlike reports whether both texts begin as a date does, or both as a time of day. They then have an order as texts,
// also if one is no whole time, such as 2026-01.
func beginAlike(a, b string) bool {
	start := timeStart().FindString(a)
	return start != "" && len(start) == len(timeStart().FindString(b))
}
