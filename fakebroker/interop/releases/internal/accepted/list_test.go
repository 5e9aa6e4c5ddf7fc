package accepted

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
)

// timesAndLoads are the measures that say nothing of what becomes of a record.
var timesAndLoads = []string{
	"seconds of the median delay", "seconds of the longest delay", "seconds until the first result",
	"seconds from the end of the input to the last result", "seconds to load a table", "seconds to stop",
	"seconds of the longest stop",
	"connections", "heartbeats", "lookups of metadata and coordinators", "other requests", "requests to the registry",
	"megabytes on the link",
}

func TestNoPriceExcusesLostWrongOrFailedRecords(t *testing.T) {
	for _, p := range Prices {
		for _, measure := range p.Measures {
			isBounded := measure == goodDeadLetters && p.hasBound() // a redrive brings those back
			assert.True(t, isBounded || slices.Contains(timesAndLoads, measure), "%s: %q is no time or load", p.Name, measure)
		}
	}
}

func TestEachPriceIsComplete(t *testing.T) {
	for _, p := range Prices {
		assert.NotEmpty(t, p.Reason, p.Name)
		assert.NotEmpty(t, p.Measures, "%s excuses nothing: delete it", p.Name)
		assert.True(t, p.hasBound() || p.Remedy != "", "%s: set MostAdded, MostTimes or Remedy", p.Name)
	}
}
