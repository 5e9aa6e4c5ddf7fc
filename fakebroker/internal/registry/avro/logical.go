package avro

import (
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/ordered"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/when"
)

// timeType is a logical type that counts units since 1970 or since midnight.
type timeType struct {
	kind   string // the Avro type that it annotates
	unit   time.Duration
	layout string
}

const (
	timeOfDay = "15:04:05.999999"
	localTime = "2006-01-02T15:04:05.999999999"
	day       = 24 * time.Hour
)

var timeTypes = map[string]timeType{
	"date":                   {"int", day, time.DateOnly},
	"time-millis":            {"int", time.Millisecond, timeOfDay},
	"time-micros":            {"long", time.Microsecond, timeOfDay},
	"timestamp-millis":       {"long", time.Millisecond, time.RFC3339Nano},
	"timestamp-micros":       {"long", time.Microsecond, time.RFC3339Nano},
	"timestamp-nanos":        {"long", time.Nanosecond, time.RFC3339Nano},
	"local-timestamp-millis": {"long", time.Millisecond, localTime},
	"local-timestamp-micros": {"long", time.Microsecond, localTime},
	"local-timestamp-nanos":  {"long", time.Nanosecond, localTime},
}

// durationParts are the three numbers of the logical type duration, in their order on the wire.
var durationParts = []string{"months", "days", "milliseconds"}

// readLogicalType sets n.logical if the definition v has a valid logical type. Avro says to ignore any other.
func (n *node) readLogicalType(v *ordered.Value) {
	name := v.Get("logicalType").Str()
	valid := timeTypes[name].kind == n.kind || (name == "big-decimal" && n.kind == "bytes") ||
		(name == "uuid" && n.fixedSize() == 16) || (name == "duration" && n.fixedSize() == 12)
	if name == "decimal" && (n.kind == "bytes" || n.kind == "fixed") {
		n.precision, n.scale = intProperty(v.Get("precision")), intProperty(v.Get("scale"))
		valid = n.precision > 0 && n.scale >= 0 && n.scale <= min(n.precision, maxDecimalDigits)
	}
	if valid {
		n.logical = name
	}
}

// intProperty returns a whole number, also if it is written as 2.0 or "2". It returns 0 for nil, and -1 for other values.
func intProperty(v *ordered.Value) int {
	if v == nil {
		return 0
	}
	if n, ok := scaleNumber(v.Text, 0); ok && n.BitLen() < 31 {
		return int(n.Int64())
	}
	return -1
}

// showLogical returns a value of a logical type as people write it. It returns nil for other types, and for a time
// that is out of range: the caller then shows the plain number.
func showLogical(n *node, value any) (*ordered.Value, error) {
	switch b, _ := value.([]byte); n.logical {
	case "":
		return nil, nil
	case "decimal":
		return showDecimal(b, n.scale)
	case "big-decimal":
		return showBigDecimal(b)
	case "uuid":
		return jsonString(fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:])), nil
	case "duration":
		out := &ordered.Value{Kind: ordered.Object}
		for i, name := range durationParts {
			count := jsonNumber(fmt.Sprint(binary.LittleEndian.Uint32(b[4*i:])))
			out.Members = append(out.Members, ordered.Member{Name: name, Value: count})
		}
		return out, nil
	}
	count, isLong := value.(int64)
	if !isLong {
		count = int64(value.(int32))
	}
	t := timeTypes[n.logical]
	at := t.toTime(count)
	outsideDay := t.layout == timeOfDay && (count < 0 || count >= int64(day/t.unit))
	if at.Year() < 1 || at.Year() > 9999 || outsideDay {
		return nil, nil
	}
	return jsonString(at.Format(t.layout)), nil
}

func (t timeType) toTime(count int64) time.Time {
	if t.unit == day {
		return time.Unix(count*86400, 0).UTC()
	}
	perSecond := int64(time.Second / t.unit)
	return time.Unix(count/perSecond, count%perSecond*int64(t.unit)).UTC()
}

// parseLogical is the reverse of showLogical. It returns nil for other types, and for a time that is given as its
// plain number.
func parseLogical(n *node, v *ordered.Value) (any, error) {
	switch n.logical {
	case "":
		return nil, nil
	case "decimal":
		return parseDecimal(n, v)
	case "big-decimal":
		return parseBigDecimal(v)
	case "uuid":
		b, err := hex.DecodeString(strings.ReplaceAll(v.Str(), "-", ""))
		if err != nil || len(b) != 16 {
			return nil, mismatch(v, "a UUID")
		}
		return b, nil
	case "duration":
		return parseDuration(v)
	}
	if v.Kind == ordered.Number {
		return nil, nil
	}
	t := timeTypes[n.logical]
	at, ok := t.parse(v.Str())
	count := at.Unix() / 86400
	if t.unit != day {
		count = at.Unix()*int64(time.Second/t.unit) + int64(at.Nanosecond())/int64(t.unit)
	}
	if !ok || !t.toTime(count).Equal(at) { // too precise for the unit, or out of its range
		example := time.Date(2026, 1, 31, 9, 30, 0, 0, time.UTC).Format(t.layout)
		return nil, mismatch(v, fmt.Sprintf("a %s, such as %q", n.logical, example))
	}
	if n.kind == "int" {
		return int32(count), nil
	}
	return count, nil
}

func (t timeType) parse(text string) (time.Time, bool) {
	now := time.Now().Truncate(time.Millisecond)
	switch t.layout {
	case time.DateOnly:
		at, err := time.Parse(time.DateOnly, text)
		return at, err == nil
	case timeOfDay:
		text = "1970-01-01T" + text + "Z"
	case localTime: // adding Z makes a text that has its own zone invalid
		if len(text) == len(time.DateOnly) {
			text += "T00:00"
		}
		text += "Z"
	}
	at, err := when.Time(text, now)
	return at, err == nil && !when.IsTimeOfDay(text) // a record's timestamp needs its date
}

func parseDuration(v *ordered.Value) (any, error) {
	wrong := mismatch(v, `a duration, such as {"months": 0, "days": 1, "milliseconds": 0}`)
	b, given := make([]byte, 12), 0
	for i, name := range durationParts {
		if part := v.Get(name); part != nil {
			count, err := strconv.ParseUint(part.Text, 10, 32)
			if err != nil {
				return nil, wrong
			}
			binary.LittleEndian.PutUint32(b[4*i:], uint32(count))
			given++
		}
	}
	if v.Kind != ordered.Object || given < len(v.Members) {
		return nil, wrong
	}
	return b, nil
}
