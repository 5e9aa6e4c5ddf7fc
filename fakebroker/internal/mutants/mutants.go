package mutants

import (
	"fmt"
	"os"
	"path"
	"slices"
	"sync/atomic"
)

// A mutant is one planted bug.
type mutant struct {
	name  string
	edits []edit
}

func define(name string, edits ...edit) mutant { return mutant{name, edits} }

// table lists the mutants by the directory that they edit.
var table = []struct {
	dir     string
	mutants []mutant
}{
	{internal + "/storage", storage},
	{internal + "/transaction", transaction},
	{internal + "/group", group},
	{internal + "/server", server},
	{internal + "/controller", controller},
	{internal + "/raft", raft},
	{internal + "/replica", replica},
	{"consumer", consumer},
	{"txn", txn},
}

// All returns the names of all mutants.
func All() (names []string) {
	for _, area := range table {
		names = append(names, In(path.Base(area.dir))...)
	}
	return names
}

// In returns the names of the mutants that edit the directory with that last element, such as "storage".
func In(dir string) (names []string) {
	for _, area := range table {
		if path.Base(area.dir) == dir {
			for _, m := range area.mutants {
				names = append(names, m.name)
			}
		}
	}
	return names
}

var (
	overlaid bool                   // set by a file that the overlay adds to this package
	enabled  atomic.Pointer[string] // the name of the enabled mutant, or nil
)

func init() {
	if name := os.Getenv("OTTLA_MUTANT"); name != "" {
		if err := check(name); err != nil {
			panic("OTTLA_MUTANT: " + err.Error())
		}
		enabled.Store(&name)
	}
}

const needsOverlay = `needs go test -overlay "$(go run ./fakebroker/internal/mutants/overlay)"`

// check returns an error if this binary cannot enable the mutant.
func check(name string) error {
	if !slices.Contains(All(), name) {
		return fmt.Errorf("there is no mutant %q, only %q", name, All())
	}
	if !overlaid {
		return fmt.Errorf("mutant %q %s", name, needsOverlay)
	}
	return nil
}

// Enabled reports whether the named mutant is enabled. The mutated code calls it.
func Enabled(name string) bool {
	current := enabled.Load()
	return current != nil && *current == name
}

// T is the part of *testing.T that this package needs.
type T interface {
	Helper()
	Fatal(args ...any)
	Skip(args ...any)
}

// Enable enables a mutant until the returned function is called. An empty name changes nothing. The test fails if the
// name is unknown or the binary was built without the overlay. The switch is global, so the test must not be parallel.
func Enable(t T, name string) (restore func()) {
	t.Helper()
	if name == "" {
		return func() {}
	}
	if err := check(name); err != nil {
		t.Fatal(err)
	}
	previous := enabled.Swap(&name)
	inherited := os.Getenv("OTTLA_MUTANT")
	_ = os.Setenv("OTTLA_MUTANT", name) // for sdkSwitchFile; it fails only for an invalid name
	return func() {
		enabled.Store(previous)
		_ = os.Setenv("OTTLA_MUTANT", inherited)
	}
}

// SkipWithoutOverlay skips the test if the binary was built without the overlay. If OTTLA_MUTANT is set, even to
// nothing, the test fails instead. CI sets it, so that an overlay without effect cannot pass.
func SkipWithoutOverlay(t T) {
	t.Helper()
	if overlaid {
		return
	}
	if _, set := os.LookupEnv("OTTLA_MUTANT"); set {
		t.Fatal("this test " + needsOverlay)
	} else {
		t.Skip("this test " + needsOverlay)
	}
}
