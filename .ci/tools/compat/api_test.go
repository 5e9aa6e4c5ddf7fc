package main

import (
	"path"
	"testing"
)

func TestOnlyTheValueOfSoftwareVersionMayChange(t *testing.T) {
	const other = "github.com/ottla-kafka/ottla/producer"
	for _, c := range []struct {
		pkg, before, now string
		breaks           int
	}{
		{clientPackage, `const SoftwareVersion = "0.1.0"`, `const SoftwareVersion = "0.4.0"`, 0},
		{clientPackage, `const SoftwareVersion = "0.1.0"`, `var SoftwareVersion = "0.4.0"`, 1},
		{clientPackage, `const SoftwareVersion = "0.1.0"`, `const SoftwareVersion string = "0.4.0"`, 1},
		{clientPackage, `const SoftwareVersion = "0.1.0"`, `const SoftwareVersion = 4`, 1},
		{clientPackage, `const SoftwareVersion = "0.1.0"`, ``, 1},
		{clientPackage, `const SoftwareName = "a"`, `const SoftwareName = "b"`, 1},
		{other, `const SoftwareVersion = "0.1.0"`, `const SoftwareVersion = "0.4.0"`, 1},
	} {
		with := func(declaration string) *api {
			return &api{sources: map[string]string{c.pkg: "package " + path.Base(c.pkg) + "\n" + declaration + "\n"}}
		}
		changes, _, err := with(c.now).breaks(with(c.before).format())
		if err != nil || len(changes) != c.breaks {
			t.Errorf("%s, from %q to %q: got %q and the error %v, want %d changes", c.pkg, c.before, c.now, changes, err, c.breaks)
		}
	}
}
