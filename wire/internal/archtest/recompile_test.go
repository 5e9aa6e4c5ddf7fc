package archtest

import (
	"go/parser"
	"slices"
	"strings"
	"testing"
)

// externalTestsOnly are packages that are costly to compile. One internal test would make Go compile them twice.
var externalTestsOnly = []string{
	"admin", "client/serde", "consumer", "fakebroker", "fakebroker/internal/logrecord", "txn/stream", "wire/message",
	"fakebroker/internal/image", "fakebroker/internal/server/api",
}

// withInternalTests returns a test file of each package that has tests in the package itself.
func withInternalTests(t *testing.T) map[string]string {
	files := map[string]string{}
	for _, s := range sources(t) {
		if !s.test {
			continue
		}
		file, _ := parseFile(t, s.dir, s.name, parser.PackageClauseOnly)
		if !strings.HasSuffix(file.Name.Name, "_test") {
			files[s.dir] = s.String()
		}
	}
	return files
}

func TestCostlyPackagesHaveOnlyExternalTests(t *testing.T) {
	for dir, file := range withInternalTests(t) {
		if slices.Contains(externalTestsOnly, dir) {
			t.Errorf("%s makes Go compile %s twice: make the test external, or move it with its code to an internal package",
				file, dir)
		}
	}
}

// If a package has an internal test, Go also compiles its importers again, as far as its tests import them.
func TestInternalTestsRecompileNoHigherPackage(t *testing.T) {
	internal := withInternalTests(t)
	for _, s := range sources(t) {
		if !s.test || internal[s.dir] == "" {
			continue
		}
		for _, path := range s.imports {
			dir, _ := ours(path)
			if slices.Contains(topImports[topPackage(dir)], s.dir) {
				t.Errorf("%s imports %s, which Go then compiles again because of %s: move the test to %[2]s",
					&s, dir, internal[s.dir])
			}
		}
	}
}
