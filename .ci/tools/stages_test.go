package tools

import (
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// stubbed returns a project in which each part only prints its name, because the real ones need the whole repository.
// The part that the variable FAILING names fails in its first command.
func stubbed(t *testing.T) string {
	const last = "\nmain \"$@\""
	const stubs = `
for name in $(compgen -A function part_ | cut -c6-); do eval "part_$name() { [ $name != '${FAILING:-}' ]; echo ran $name; }"; done`
	return project(t, map[string]string{".ci/run": strings.Replace(read(t, "../run"), last, stubs+last, 1)})
}

// partsThatRan returns the sorted names that the stubs have printed.
func partsThatRan(out string) (parts []string) {
	for line := range strings.Lines(out) {
		if name, ok := strings.CutPrefix(strings.TrimSpace(line), "ran "); ok {
			parts = append(parts, name)
		}
	}
	slices.Sort(parts)
	return parts
}

func TestTheDefaultRunEndsWithItsBackground(t *testing.T) {
	root := stubbed(t)
	for failing, want := range map[string]string{
		"":            `(?s)^\s*== test/fresh.*ran lint.*ran race-sample.*green: fresh .* race-sample`,
		"race-sample": `(?s)failed: race/race-sample.*failed: background`,
		"vet":         `failed: check/vet`,
	} {
		t.Setenv("FAILING", failing)
		if out, green := run(root); green != (failing == "") || !regexp.MustCompile(want).MatchString(out) {
			t.Errorf("failing %q: green is %v, or the output lacks %s:\n%s", failing, green, want, out)
		}
	}
}

func TestAFailureInDeepHidesNoOtherPart(t *testing.T) {
	root := stubbed(t)
	out, _ := run(root, "deep")
	all := partsThatRan(out)

	for _, failing := range []string{"full", "sdk"} { // the second runs in the background
		t.Setenv("FAILING", failing)
		out, green := run(root, "deep")
		others := slices.DeleteFunc(slices.Clone(all), func(name string) bool { return name == failing })
		if green || !strings.Contains(out, "failed: deep/"+failing) || !slices.Equal(partsThatRan(out), others) {
			t.Errorf("want a failure of %s, and a run of %v:\n%s", failing, others, out)
		}
	}
}

func TestAPartRunsAloneAndOnlyOnce(t *testing.T) {
	root := stubbed(t)
	for names, want := range map[string]string{
		"sdk":               "sdk",
		"deep/sdk sdk vet":  "sdk vet",
		"test/test":         "test",
		"interop wine":      "interop wine",
		"bench":             "bench",
		"race/race-sample":  "race-sample",
		"release/releases ": "releases",
	} {
		out, green := run(root, strings.Fields(names)...)
		if got := strings.Join(partsThatRan(out), " "); !green || got != want {
			t.Errorf(".ci/run %s ran %q, want %q:\n%s", names, got, want, out)
		}
	}
}

// A part that belongs to no stage would never run, and one that the page lacks could not be found.
func TestEachPartHasAStageAndIsInContributing(t *testing.T) {
	out, _ := run(stubbed(t), strings.Fields("check test race interop deep peers release test/test race-sample interop-sample bench record")...)
	ran := partsThatRan(out)

	var defined []string
	for _, file := range []string{"run", "stages/deep", "stages/peers", "stages/release", "stages/tools"} {
		for _, match := range regexp.MustCompile(`(?m)^part_([a-z-]+)\(\)`).FindAllStringSubmatch(read(t, "../"+file), -1) {
			defined = append(defined, match[1])
		}
	}
	slices.Sort(defined)
	if !slices.Equal(ran, defined) {
		t.Errorf("the stages and tools run %v, but there are %v", ran, defined)
	}

	_, section, _ := strings.Cut(read(t, "../../.github/CONTRIBUTING.md"), "\n## Stages of CI\n")
	words := regexp.MustCompile(`[a-z-]+`).FindAllString(section, -1)
	for _, part := range defined {
		if !slices.Contains(words, part) {
			t.Errorf("the stages in CONTRIBUTING.md lack the part %s", part)
		}
	}
}

// slice returns what a command of .ci/stages/slices prints on a day.
func slice(t *testing.T, day int, effort, command string) string {
	t.Helper()
	cmd := exec.Command("bash", "-euc", "source ../stages/slices; "+command)
	cmd.Env = append(cmd.Environ(), "OTTLA_DAY="+strconv.Itoa(day), "OTTLA_EFFORT="+effort)
	out, err := cmd.Output()
	if err != nil {
		t.Fatal(command, err)
	}
	return strings.TrimSpace(string(out))
}

// Three runs, a day or a week apart, must leave out nothing.
func TestSlicesCoverTheirRange(t *testing.T) {
	const today = 20819
	for _, step := range []int{1, 7} {
		seeds, lines, lengths := map[int]bool{}, map[string]bool{}, map[int]bool{}
		for day := today; day < today+3*step; day += step {
			var first, last int
			if _, err := fmt.Sscanf(slice(t, day, "", "slice_range 3 10 101"), "%d-%d", &first, &last); err != nil {
				t.Fatal(err)
			}
			if first < 101 || last > 110 || last-first != 3 {
				t.Errorf("day %d has the seeds %d to %d, want four from 101 to 110", day, first, last)
			}
			for seed := first; seed <= last; seed++ {
				seeds[seed] = true
			}

			for line := range strings.FieldsSeq(slice(t, day, "", "seq 10 | slice_lines 3")) {
				lines[line] = true
			}

			names := regexp.MustCompile(slice(t, day, "", "slice_names 3"))
			for length := 5; length < 15; length++ {
				if names.MatchString(strings.Repeat("x", length)) {
					lengths[length] = true
				}
			}
		}
		if len(seeds) != 10 || len(lines) != 10 || len(lengths) != 10 {
			t.Errorf("runs %d days apart cover the seeds %v, the lines %v and the lengths %v", step, seeds, lines, lengths)
		}
	}
}

func TestTheSampleOfInteropSkipsTheOtherHalfOnTheNextDay(t *testing.T) {
	const command = `printf '%s\n' TestA TestAB TestABC | outside_slice 2 | xargs`
	got := []string{slice(t, 20820, "", command), slice(t, 20821, "", command), slice(t, 20820, "full", command)}
	if want := []string{"TestA TestABC", "TestAB", ""}; !slices.Equal(got, want) {
		t.Errorf("two days and the whole range skip %q, want %q", got, want)
	}
}

func TestFullEffortTakesTheWholeRange(t *testing.T) {
	const commands = "slice_range 3 10 101; seq 3 | slice_lines 3; slice_names 3; size 1 9; is_turn 0 2 && is_turn 1 2 && echo both"
	if got, want := strings.Fields(slice(t, 1, "full", commands)), "101-110 1 2 3 . 9 both"; strings.Join(got, " ") != want {
		t.Errorf("got %v, want %s", got, want)
	}
}
