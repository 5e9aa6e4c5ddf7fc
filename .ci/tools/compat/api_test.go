package main

import (
	"io"
	"path"
	"strings"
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

func TestABreakPassesOnlyIfAStepFromTheBaselineNamesIt(t *testing.T) {
	const (
		consumer = modulePath + "/consumer"
		seam     = modulePath + "/consumer/seam"
		typed    = "type Typed[K, V any] struct{}\n"
	)
	for _, c := range []struct {
		pkg, before, now, step string
		passes                 bool
	}{
		{consumer, "func Old()", "", "`consumer.Old` is removed.", true},
		{consumer, "func Old()", "func Old(int)", "`consumer.Old` takes a number.", true},
		{consumer, "func Old()", "", "", false},
		{consumer, "func Old()", "", "`txn.Old` and `consumer.Older` are removed.", false},
		{consumer, "func Old()", "", "Call `consumer.Old()`.", false},
		{consumer, "func Old()", "", "\n## From v1.0.0 to v2.0.0\n`consumer.Old` is slower.", false},
		{consumer, "type Config struct{ Old int }", "type Config struct{}", "`Config.Old`", true},
		{consumer, "type Config struct{ Old int }", "type Config struct{}", "`consumer.Config`", false},
		{consumer, typed + "func (*Typed[K, V]) Old()", typed, "`consumer.Typed.Old`", true},
		{seam, "func Count()", "", "`seam.Count`, `consumer/seam`", false},
	} {
		with := func(declaration string) *api {
			return &api{sources: map[string]string{c.pkg: "package " + path.Base(c.pkg) + "\n" + declaration + "\n"}}
		}
		changes, _, err := with(c.now).breaks(with(c.before).format())
		if err != nil || len(changes) == 0 {
			t.Fatalf("from %q to %q: got no change, and the error %v", c.before, c.now, err)
		}
		if err := upgradeWith(c.step).excuse(io.Discard, changes); (err == nil) != c.passes {
			t.Errorf("from %q to %q with the step %q: got the error %v", c.before, c.now, c.step, err)
		}
	}
}

func upgradeWith(step string) steps {
	return stepsFrom("# Upgrading\n\n## From v2.0.0 to the next release\n\n"+step+"\n", "v2.0.0")
}

func TestARemovedPackageNeedsItsPathInAStep(t *testing.T) {
	before := &api{sources: map[string]string{modulePath + "/wire/acl": "package acl\n"}}
	changes, _, err := new(api).breaks(before.format())
	if err != nil {
		t.Fatal(err)
	}
	if err := upgradeWith("").excuse(io.Discard, changes); err == nil || !strings.Contains(err.Error(), "`wire/acl`") {
		t.Errorf("without a step: got the error %v, want one with the path", err)
	}
	for _, step := range []string{"`wire/acl`", "```go\nother()\n```\n\n`wire/acl`"} {
		if err := upgradeWith(step).excuse(io.Discard, changes); err != nil {
			t.Errorf("%q: %v", step, err)
		}
	}
}
