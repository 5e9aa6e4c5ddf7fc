package machine_test

import "os"

// effort returns full if OTTLA_EFFORT=full, as in CI, and otherwise the quick sample.
func effort[T any](quick, full T) T {
	if os.Getenv("OTTLA_EFFORT") == "full" {
		return full
	}
	return quick
}
