// Package mutants plants bugs in the broker and the SDK, so that tests can prove that their checkers find them. A checker
// that has never failed proves nothing. Each mutant is a bug that some broker or client has had, or could have.
//
// The product contains none of them, and only tests import this package. A mutant is a few edits of the source text.
// One build overlay holds the edits of all mutants, each behind a switch. At most one mutant is enabled at a time, for
// the whole process: by Enable, or from the start by OTTLA_MUTANT=NAME.
//
//	overlay=$(go run ./fakebroker/internal/mutants/overlay)
//	go test -overlay "$overlay" ./fakebroker/harness -run Mutants -v -mutant marker
//	OTTLA_MUTANT="marker twice" go test -overlay "$overlay" ./fakebroker    which ordinary tests notice it?
//	go vet -overlay "$overlay" ./fakebroker/...                             do the edits still compile?
//
// `ottla test` has an overlay of its own, and the go command takes only one. Run it in a mutated copy of the module:
//
//	cd "$(go run ./fakebroker/internal/mutants/overlay -copy)"
//	go run ./fakebroker/cmd/ottla test --seed 1 ./fakebroker/harness -run TestTrials -v -- -mutant "marker twice"
//
// Tests that look for mutants have "Mutants" in their names and call SkipWithoutOverlay. The part mutants of .ci/run
// finds them by these two marks, and runs each mutant from a seed that is known to find it. The part bank searches 500
// seeds.
//
// # Keeping the table
//
// An edit names no file. Its anchor is a piece of source text that must occur exactly once in the product files of one
// directory of the table, subdirectories included. Any white space matches any other. So you can move code to
// another file or subpackage, or wrap its lines, and leave the table alone.
//
// If you change an anchor's text, TestEveryEditAppliesOnce names the mutant. If you rename something that only the
// inserted code uses, the overlay no longer compiles, and the compiler shows the mutated line. In both cases correct the
// entry in the file that is named after the directory.
//
// In inserted code, $on is true while that mutant is enabled. With $on false, an edit must change no behaviour. Keep
// anchors short, and prefer before and after to replace: several mutants can insert at the same anchor.
package mutants
