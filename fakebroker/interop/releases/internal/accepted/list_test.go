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

func TestEachRegressionNamesItsScenario(t *testing.T) {
	for _, r := range Regressions {
		assert.NotContains(t, []string{r.Cause, r.Release, r.Area, r.Only, r.Measure}, "", "%+v", r)
		assert.NotZero(t, r.Seed, r.Cause)
	}
}
