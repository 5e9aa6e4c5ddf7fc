// Package known lists the failures that the simulators find, and that nobody has mended yet. A simulator prints a listed
// failure, and turns red only if it is worse than its bound. So a red run always shows something new.
//
// Only a failure that the last release has too may enter the list. Mend any other before the next release.
package known

import "slices"

// Simulator names the program that finds a failure.
type Simulator string

const (
	SDK      Simulator = "sdk"      // fakebroker/internal/sim/sdk
	Deploys  Simulator = "deploys"  // fakebroker/internal/sim/deploys
	Releases Simulator = "releases" // fakebroker/interop/releases
)

// Failure is one fault, with a program that shows it.
type Failure struct {
	Cause   string // why it happens
	Symptom string // what a user would see

	Simulator Simulator
	Area      string // of Releases
	Seed      uint64
	Program   string // the shrunk program, as the simulator prints it

	// Of SDK and Deploys. A finding is this failure only if it has this kind, and its trace has this text. For SDK, the
	// text must come before the finding.
	Kind     string
	Evidence string

	// The bound is the value of Measure that the last release reaches, with room for luck.
	Measure string
	AtMost  float64

	// Of Releases. Remedy has the choices that follow the manual's advice, if it has any. WithRemedy is the bound then.
	Remedy     string
	WithRemedy float64
}

// Of returns the failures that are listed for a simulator.
func Of(s Simulator) []Failure {
	return slices.DeleteFunc(slices.Clone(failures), func(f Failure) bool { return f.Simulator != s })
}
