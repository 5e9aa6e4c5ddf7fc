package loss

import (
	"math/big"
	"strconv"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/lazy"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/when"
)

// Value returns the value of a config as brokers take it. A config in bytes or milliseconds may have commas between
// thousands, and a unit: 7d, 1 hour, 1GB or 1 GiB.
// Everything else stays, and the broker validates it.
func Value(name, typed string) string {
	inMillis := strings.HasSuffix(name, ".ms")
	if n, err := when.Int(typed, 64); err == nil && (inMillis || strings.HasSuffix(name, ".bytes")) {
		return strconv.FormatInt(n, 10)
	}
	if n, ok := size(typed); ok && strings.HasSuffix(name, ".bytes") {
		return strconv.FormatInt(n, 10)
	}
	if d, err := when.Duration(shortDuration(typed)); err == nil && inMillis && d%time.Millisecond == 0 {
		return strconv.FormatInt(d.Milliseconds(), 10)
	}
	return typed
}

// withUnit matches a number, a blank and a word.
var withUnit = lazy.Regexp(`^\s*(\d[\d,.]*) ?([A-Za-z]+)\s*$`)

// cutUnit returns a number without commas, and its unit. Both are empty if the text has another form.
func cutUnit(typed string) (number, unit string) {
	m := withUnit().FindStringSubmatch(typed)
	if m == nil {
		return "", ""
	}
	number, err := when.Decimal(m[1])
	if err != nil {
		return "", ""
	}
	return number, m[2]
}

// timeUnits has abbreviations, and words in the plural. It lacks "m", which may mean months after a blank.
var timeUnits = map[string]string{"s": "s", "h": "h", "d": "d", "w": "w", "ms": "ms", "milliseconds": "ms",
	"secs": "s", "seconds": "s", "mins": "m", "minutes": "m", "hours": "h", "days": "d", "weeks": "w"}

// shortDuration returns a span such as "7 days" as when.Duration takes it.
func shortDuration(typed string) string {
	number, unit := cutUnit(typed)
	short := timeUnits[unit]
	if len(unit) > len("ms") { // a word, in any case and number
		short = timeUnits[strings.TrimSuffix(strings.ToLower(unit), "s")+"s"]
	}
	if short == "" {
		return typed
	}
	return number + short
}

// size parses a whole number of bytes with a unit.
func size(typed string) (bytes int64, ok bool) {
	number, unit := cutUnit(typed)
	n, isNumber := new(big.Rat).SetString(number) // a float would make 1.001GB a fraction
	if !isNumber || when.ByteUnit(unit) == 0 {
		return 0, false
	}
	n.Mul(n, new(big.Rat).SetInt64(when.ByteUnit(unit)))
	return n.Num().Int64(), n.IsInt() && n.Num().IsInt64()
}

// Values returns a copy of configs with the Value of each.
func Values(configs map[string]string) map[string]string {
	if configs == nil {
		return nil
	}
	values := map[string]string{}
	for name, typed := range configs {
		values[name] = Value(name, typed)
	}
	return values
}
