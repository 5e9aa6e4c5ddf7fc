package heap

import (
	"os"
	"strings"
)

// Tune lowers both costs for the rest of the process. limit returns how many bytes of data the process may hold.
// If GOGC is set, collections keep to it. GODEBUG=disablethp=1 turns huge pages off.
func Tune(limit func() int64) {
	if system != nil {
		process.Store(&pager{system: system, small: strings.Contains(os.Getenv("GODEBUG"), "disablethp=1")})
	}
	if os.Getenv("GOGC") == "" {
		pace(limit)
	}
}
