// A side of the comparison has the broker of a release, whose list of known failures is missing or old.

//go:build !side

package scenario

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/ottla-kafka/ottla/fakebroker/internal/sim/known"
)

func TestMendedRegressionsStayMended(t *testing.T) {
	for _, b := range mended {
		t.Run(b.Cause, b.check)
	}
}

func TestKnownFailuresGetNoWorse(t *testing.T) {
	for _, f := range known.Of(known.Releases) {
		b := bound{Area: f.Area, Seed: f.Seed, Only: f.Program, Measure: f.Measure, AtMost: f.AtMost}
		t.Run(f.Cause, b.check)
	}
}

func TestRemediesCureKnownFailures(t *testing.T) {
	for _, f := range known.Of(known.Releases) {
		if f.Remedy != "" {
			b := bound{Area: f.Area, Seed: f.Seed, Only: f.Program + "," + f.Remedy, Measure: f.Measure, AtMost: f.WithRemedy}
			t.Run(f.Cause, b.check)
		}
	}
}

func (b bound) check(t *testing.T) {
	binary, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	s := Scenario{Area: b.Area, Seed: b.Seed, Only: b.Only}
	o, err := s.Run(t.Context(), binary, Run{})
	if err != nil {
		t.Fatal(err)
	}

	// A choice that was renamed would be ignored, and leave a scenario in which nothing happens.
	made := strings.Split(s.With(o.Choices).Only, ",")
	for choice := range strings.SplitSeq(b.Only, ",") {
		if !slices.Contains(made, choice) {
			t.Errorf("the scenario does not make the choice %s, only %s", choice, made)
		}
	}

	value, measured := o.Values[b.Measure]
	t.Logf("%s: %g", b.Measure, value.Is)
	if !measured {
		t.Errorf("the run has no measure %q; its last error: %s", b.Measure, o.Error)
	} else if value.Is > b.AtMost {
		t.Errorf("%s: %g, want at most %g", b.Measure, value.Is, b.AtMost)
	}
	if t.Failed() {
		t.Log("To see its log:", s.LogCommand())
	}
}
