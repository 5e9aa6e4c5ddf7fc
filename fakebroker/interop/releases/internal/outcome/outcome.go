// Package outcome has what one run of a scenario prints, and says when one outcome is worse than another.
package outcome

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"

	"github.com/ottla-kafka/ottla/fakebroker/interop/releases/internal/draw"
)

// Measure is something of which less is better. A change is worse if it has more than Factor times the release's value,
// plus Slack.
type Measure struct {
	Name          string // in plain words, with the unit: "lost records", "seconds of the longest delay"
	Factor, Slack float64
	Minor         bool // it is a time or a load, and not about what becomes of records
}

// Crashed is 1 if the process panicked or did not end. Such an outcome has no other measure.
var Crashed = Measure{Name: "crashes", Factor: 1}

// Value is a measure with its value in one run.
type Value struct {
	Measure
	Is float64
}

// Outcome is the result of one run.
type Outcome struct {
	Values map[string]Value // by name; a measure that is missing, as the delay of no records, is not compared
	Wrong  float64          // the share of the results, from 0 to 1, that are missing or wrong without an error
	Error  string           `json:",omitempty"` // the last error that the program got
	Needs  string           `json:",omitempty"` // an option that this release lacks, so that nothing was run

	Choices []draw.Choice
	Story   []string
}

// Set gives a measure its value.
func (o *Outcome) Set(m Measure, value float64) {
	if o.Values == nil {
		o.Values = map[string]Value{}
	}
	o.Values[m.Name] = Value{m, value}
}

// Add adds to the value of a measure, which begins at zero.
func (o *Outcome) Add(m Measure, value float64) { o.Set(m, o.Values[m.Name].Is+value) }

// Raise sets the value of a measure if that makes it larger.
func (o *Outcome) Raise(m Measure, value float64) { o.Set(m, max(o.Values[m.Name].Is, value)) }

// MostlyWrong reports whether so much is wrong that a further error would not show.
func (o *Outcome) MostlyWrong() bool { return o.Wrong > 0.5 || o.HasCrashed() }

// HasCrashed reports whether the process panicked or did not end.
func (o *Outcome) HasCrashed() bool { return o.Values[Crashed.Name].Is > 0 }

// WorseThan returns the sorted names of the measures in which o is worse than the release.
func (o *Outcome) WorseThan(release *Outcome) []string {
	var names []string
	for name, now := range o.Values {
		before, ok := release.Values[name]
		if ok && now.Is > now.Factor*before.Is+now.Slack {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// Exit prints the outcome and ends the process. A scenario need not end its goroutines, and some releases could not.
func (o *Outcome) Exit() {
	o.Set(Crashed, 0)
	o.Choices, o.Story = draw.Made()
	if err := json.NewEncoder(os.Stdout).Encode(o); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(0)
}

// Lacks ends the process, because the scenario has drawn an option that is newer than this release.
func Lacks(option string) {
	o := Outcome{Needs: option}
	o.Exit()
}
