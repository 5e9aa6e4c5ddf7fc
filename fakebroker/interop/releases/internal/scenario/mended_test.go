package scenario

import (
	"os"
	"testing"

	"github.com/ottla-kafka/ottla/fakebroker/interop/releases/internal/known"
)

func TestMendedRegressionsStayMended(t *testing.T) {
	binary, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}

	for _, r := range known.Regressions {
		if !r.Mended {
			continue
		}
		t.Run(r.Cause, func(t *testing.T) {
			s := Scenario{Area: r.Area, Seed: r.Seed, Only: r.Only}
			o, err := s.Run(t.Context(), binary, Run{})
			if err != nil {
				t.Fatal(err)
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
