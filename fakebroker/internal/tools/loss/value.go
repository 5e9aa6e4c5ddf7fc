package loss

import (
	"strconv"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/when"
)

// Value returns the value of a config as brokers take it. A config in bytes or milliseconds may have commas between
// thousands, and the latter may be a duration such as 7d. Everything else stays, and the broker validates it.
func Value(name, typed string) string {
	inMillis := strings.HasSuffix(name, ".ms")
	if n, err := when.Int(typed, 64); err == nil && (inMillis || strings.HasSuffix(name, ".bytes")) {
		return strconv.FormatInt(n, 10)
	}
	if d, err := when.Duration(typed); err == nil && inMillis && d%time.Millisecond == 0 {
		return strconv.FormatInt(d.Milliseconds(), 10)
	}
	return typed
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
