package scenario

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/ottla-kafka/ottla/fakebroker/interop/releases/internal/accepted"
)

func TestMendedRegressionsStayMended(t *testing.T) {
	binary, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}

	for _, r := range accepted.Regressions {
		if !r.Mended {
			continue
		}
		t.Run(r.Cause, func(t *testing.T) {
			s := Scenario{Area: r.Area, Seed: r.Seed, Only: r.Only}
			o, err := s.Run(t.Context(), binary, Run{})
			if err != nil {
				t.Fatal(err)
			}

			// A choice that was renamed would be ignored, and leave a scenario in which nothing happens.
			made := strings.Split(s.With(o.Choices).Only, ",")
			for choice := range strings.SplitSeq(r.Only, ",") {
				if !slices.Contains(made, choice) {
					t.Errorf("the scenario does not make the choice %s, only %s", choice, made)
				}
			}

			value, measured := o.Values[r.Measure]
			if !measured {
				t.Errorf("the run has no measure %q; its last error: %s", r.Measure, o.Error)
			} else if value.Is > r.AtMost {
				t.Errorf("%s: %g, want at most %g", r.Measure, value.Is, r.AtMost)
			}
			if t.Failed() {
				t.Log("To see its log:", s.LogCommand())
			}
		})
	}
}
