package accepted

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// rowsFrom returns the rows of the table in upgrading.md for the upgrade from a release, without their first bar.
func rowsFrom(t *testing.T, release string) []string {
	page, err := os.ReadFile("../../../../../client/docs/upgrading.md")
	require.NoError(t, err)
	_, section, found := strings.Cut(string(page), "\n## From "+release+" to ")
	require.True(t, found, "upgrading.md has no section for the upgrade from %s", release)
	section, _, _ = strings.Cut(section, "\n#")

	var rows []string
	for line := range strings.Lines(section) {
		if row, ok := strings.CutPrefix(line, "| "); ok && !strings.HasPrefix(row, "if you |") {
			rows = append(rows, row)
		}
	}
	return rows
}

func TestPricesAreTheRowsOfUpgrading(t *testing.T) {
	byRelease := map[string][]Price{}
	for _, p := range Prices {
		byRelease[p.Release] = append(byRelease[p.Release], p)
		assert.NotEmpty(t, p.Reason, p.Name)
		assert.NotEmpty(t, p.Upgrading, p.Name)
	}

	for release, prices := range byRelease {
		rows := rowsFrom(t, release)
		for _, p := range prices {
			hasRow := slices.ContainsFunc(rows, func(row string) bool { return strings.HasPrefix(row, p.Upgrading) })
			assert.True(t, hasRow, "no row of upgrading.md begins with %q", p.Upgrading)
		}
		for _, row := range rows {
			hasPrice := slices.ContainsFunc(prices, func(p Price) bool { return strings.HasPrefix(row, p.Upgrading) })
			assert.True(t, hasPrice, "add this row of upgrading.md to Prices: %s", row)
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
