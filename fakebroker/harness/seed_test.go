package harness_test

import (
	"os"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// oneSeed is the seed in OTTLA_SEED: `ottla test` sets it, and then it also decides the schedule. With
// OTTLA_EFFORT=full it decides only the schedule, and a test runs all seeds of its sample.
func oneSeed(t *testing.T) (seed uint64, ok bool) {
	text := os.Getenv("OTTLA_SEED")
	if text == "" || wiretest.Effort(t, false, true) {
		return 0, false
	}
	seed, err := strconv.ParseUint(text, 10, 64)
	require.NoError(t, err, "OTTLA_SEED")
	return seed, true
}
