package known

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestEachFailureIsComplete(t *testing.T) {
	seen := map[string]bool{}
	for _, f := range failures {
		name := fmt.Sprintf("%s %s, seed %d, %s", f.Simulator, f.Area, f.Seed, f.Measure)
		require.False(t, seen[name], "%s is listed twice", name)
		seen[name] = true

		require.NotEmpty(t, f.Cause, "%s has no cause", name)
		require.NotEmpty(t, f.Symptom, "%s has no symptom", name)
		require.NotEmpty(t, f.Program, "%s has no program", name)
		require.NotEmpty(t, f.Measure, "%s has no measure", name)
		require.Positive(t, f.AtMost, "%s has no bound", name)
		switch f.Simulator {
		case SDK, Deploys:
			require.NotEmpty(t, f.Kind, "%s has no kind", name)
			require.NotEmpty(t, f.Evidence, "%s has no evidence", name)
		case Releases:
			require.NotEmpty(t, f.Area, "%s has no area", name)
		default:
			t.Errorf("%s has an unknown simulator", name)
		}
	}
}
