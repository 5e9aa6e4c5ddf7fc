package accepted

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// headingsFrom returns the headings of the changes that upgrading.md has for the upgrade from a release.
func headingsFrom(t *testing.T, release string) []string {
	page, err := os.ReadFile("../../../../../client/docs/upgrading.md")
	require.NoError(t, err)
	_, section, found := strings.Cut(string(page), "\n## From "+release+" to ")
	require.True(t, found, "upgrading.md has no section for the upgrade from %s", release)
	section, _, _ = strings.Cut(section, "\n## ")

	var headings []string
	for line := range strings.SplitSeq(section, "\n") {
		if heading, ok := strings.CutPrefix(line, "#### "); ok {
			headings = append(headings, heading)
		}
	}
	return headings
}

func TestPricesAreTheHeadingsOfUpgrading(t *testing.T) {
	byRelease := map[string][]Price{}
	for _, p := range Prices {
		byRelease[p.Release] = append(byRelease[p.Release], p)
		assert.NotEmpty(t, p.Reason, p.Name)
		assert.NotEmpty(t, p.Upgrading, p.Name)
	}

	for release, prices := range byRelease {
		headings := headingsFrom(t, release)
		for _, p := range prices {
			assert.Contains(t, headings, p.Upgrading)
		}
		for _, heading := range headings {
			hasPrice := slices.ContainsFunc(prices, func(p Price) bool { return p.Upgrading == heading })
			assert.True(t, hasPrice, "add this heading of upgrading.md to Prices: %s", heading)
		}
	}
}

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
			assert.True(t, slices.Contains(timesAndLoads, measure), "%s: %q is no time or load", p.Name, measure)
		}
	}
}

func TestAPriceWithMeasuresHasABoundOrARemedy(t *testing.T) {
	for _, p := range Prices {
		if len(p.Measures) > 0 {
			assert.True(t, p.hasBound() || p.Remedy != "", "%s: set MostAdded, MostTimes or Remedy", p.Name)
		}
	}
}
